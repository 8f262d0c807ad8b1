package serve

import (
	"regexp"

	"imroute/cli/internal/flagkind"
)

// wildcardBesideSeparator cannot occur in one topic filter, where a wildcard is a whole level.
var wildcardBesideSeparator = regexp.MustCompile(`[#+][\s;,]|[\s;,][#+]`)

// separateFilters splits an item such as "a/# b/#", which can only mean several filters. In any other
// item, spaces and semicolons belong to the filter.
func separateFilters(items []string) (filters []string) {
	for _, item := range items {
		if wildcardBesideSeparator.MatchString(item) {
			filters = append(filters, flagkind.Words(item)...)
		} else {
			filters = append(filters, item)
		}
	}
	return filters
}
