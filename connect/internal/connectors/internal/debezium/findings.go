package debezium

import (
	"fmt"

	"github.com/moldau/moldau/connect/sdk"
)

// Findings holds the results of a validation. A problem means that the connector cannot deliver a
// table as it is. A warning concerns data that the user may not want, or that cannot be obtained.
type Findings struct {
	Problems, Warnings []sdk.Problem
	// Status holds the texts that a running task shows in its status: those of Reject and of Omit.
	Status []string
}

// findingsMax is the maximum number of problems, and of warnings, that a validation reports.
const findingsMax = 20

// Reject adds a problem with a property.
func (f *Findings) Reject(key, format string, args ...any) {
	f.Status = append(f.Status, fmt.Sprintf(format, args...))
	if len(f.Problems) < findingsMax {
		f.Problems = append(f.Problems, sdk.Problem{Key: key, Text: fmt.Sprintf(format, args...)})
	}
}

// Warn adds a warning about a property.
func (f *Findings) Warn(key, format string, args ...any) {
	if len(f.Warnings) < findingsMax {
		f.Warnings = append(f.Warnings, sdk.Problem{Key: key, Text: fmt.Sprintf(format, args...)})
	}
}

// Omit adds a warning about listed data that the connector does not capture.
func (f *Findings) Omit(key, format string, args ...any) {
	f.Status = append(f.Status, fmt.Sprintf(format, args...))
	f.Warn(key, format, args...)
}
