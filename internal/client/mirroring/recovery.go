package mirroring

import "strings"

// RecoverySuffix ends the generation of a mirror topic that replaces a deleted topic, while the target is
// still the site of its applications. See docs/adr/0086-final-state-of-a-cutover.md.
const RecoverySuffix = "-recovery"

// Recovering reports whether a deleted topic is being copied back. Its deletion has left the ACLs and the
// group configurations intact, so the source has only older copies of them.
func (t *Topic) Recovering() bool {
	return t.State().ReadOnly() && strings.HasSuffix(t.Source().Generation, RecoverySuffix)
}
