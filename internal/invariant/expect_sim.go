//go:build moldau_sim

package invariant

// Enabled guards audits.
const Enabled = true

// Expect panics with a Violation if holds is false.
func Expect(holds bool, text string) {
	if !holds {
		panic(Violation{Text: text})
	}
}
