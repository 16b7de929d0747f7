//go:build !moldau_sim

package invariant

// Enabled is true only in the simulator. It guards audits, which are checks that are too expensive for
// production.
const Enabled = false

// DisableAudits has an effect only in the simulator.
func DisableAudits() {}

// Expect is like Check in the simulator, and does nothing in production. Use it for a condition whose
// failure is a bug that does not justify a crash, such as a wrong count.
func Expect(holds bool, text string) {}
