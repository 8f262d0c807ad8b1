package guard

import "fmt"

// otherFiles is how many files a node may need besides one for each client. The admin API takes up
// to 1,024, and refused clients 256.
const otherFiles = 1536

// FitClients returns how many clients can connect within the limit of open files: `most`, or fewer
// and a warning.
func FitClients(most int) (fit int, warning string) {
	limit, ok := fileLimit()
	if fit = max(limit-otherFiles, limit/4); !ok || fit >= most {
		return most, ""
	}
	return fit, fmt.Sprintf("the limit of open files is %d: only %d clients can connect instead of %d; raise it with ulimit -n or LimitNOFILE=", limit, fit, most)
}
