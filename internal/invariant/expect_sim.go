//go:build moldau_sim

package invariant

// Expect panics with a Violation if holds is false.
func Expect(holds bool, text string) {
	if !holds {
		panic(Violation{Text: text})
	}
}
