package main

import (
	"fmt"
	"imroute/testdata/tools/rounds"
	"io"
	"math"
	"slices"
	"strings"
)

// rowPrinter prints as many cells as its table has columns. Missing ones are empty.
type rowPrinter func(cells ...string)

// printHeading precedes a table.
func printHeading(out io.Writer, sentences ...string) {
	fmt.Fprintln(out)
	if len(sentences) > 0 {
		fmt.Fprintf(out, "%s\n\n", strings.Join(sentences, " "))
	}
}

// startTable prints the head of a table.
func startTable(out io.Writer, columns ...string) rowPrinter {
	printRow := func(cells ...string) {
		row := make([]string, len(columns))
		copy(row, cells)
		fmt.Fprintf(out, "| %s |\n", strings.Join(row, " | "))
	}
	printRow(columns...)
	printRow(slices.Repeat([]string{"---"}, len(columns))...)
	return printRow
}

// number rounds a measured value to two digits, or to three from 100 on.
func number(x float64) string {
	switch {
	case x < 1:
		return fmt.Sprintf("%.2f", x)
	case x < 9.95:
		return fmt.Sprintf("%.1f", x)
	}
	step := math.Pow10(max(0, int(math.Log10(x))-2))
	return thousands(int(math.Round(x/step) * step))
}

// thousands writes n with commas.
func thousands(n int) string {
	text := fmt.Sprint(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

func span(s rounds.Summary) string { return number(s.Low) + "–" + number(s.High) }

// withRange writes the median of some rounds, and its range.
func withRange(values []float64) string {
	s := rounds.Summarize(values)
	return number(s.Median) + " (" + span(s) + ")"
}

// ratio names a factor only if the rounds agree on which side is larger.
func ratio(a, b []float64) string {
	s, agreed := rounds.Ratio(a, b)
	factor := "no clear difference"
	if agreed {
		factor = fmt.Sprintf("%.2f ×", s.Median)
	}
	return fmt.Sprintf("%s (%.2f–%.2f)", factor, s.Low, s.High)
}
