//go:build moldau_sim

package invariant

// Enabled guards audits.
var Enabled = true

// DisableAudits turns the audits off. It must be called before a node starts.
func DisableAudits() { Enabled = false }

// Expect panics with a Violation if holds is false.
func Expect(holds bool, text string) {
	if !holds {
		panic(Violation{Text: text})
	}
}
