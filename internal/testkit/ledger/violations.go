package ledger

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kind is a way in which a cluster can break its guarantees.
type Kind string

// The kinds of violations.
const (
	LostRecord       Kind = "lost record"
	LostTransaction  Kind = "lost transaction"
	LostOffset       Kind = "lost offset commit"
	ReportedLoss     Kind = "client detected a truncation"
	AlteredRecord    Kind = "altered record"
	DuplicateRecord  Kind = "duplicate record"
	ReorderedRecord  Kind = "reordered record"
	VisibleAbort     Kind = "visible aborted transaction"
	UnexpectedOffset Kind = "offset that was never committed"
	UndoneDeletion   Kind = "undone deletion of records"
	UndoneTopic      Kind = "undone creation or deletion of a topic"
)

// examplesMax limits the examples of each kind in the message.
const examplesMax = 3

// Violations is the error that describes the differences between a cluster and the ledger.
type Violations map[Kind][]string

func (v Violations) add(kind Kind, format string, args ...any) {
	v[kind] = append(v[kind], fmt.Sprintf(format, args...))
}

// DataLost reports whether an acknowledged record, transaction or offset commit is missing.
func (v Violations) DataLost() bool {
	return len(v[LostRecord])+len(v[LostTransaction])+len(v[LostOffset]) > 0
}

func (v Violations) Error() string {
	var lines []string
	for _, kind := range slices.Sorted(maps.Keys(v)) {
		examples := v[kind][:min(len(v[kind]), examplesMax)]
		lines = append(lines, fmt.Sprintf("%s (%d): %s", kind, len(v[kind]), strings.Join(examples, "; ")))
	}
	return strings.Join(lines, "\n")
}
