package node

import "testing"

// Tests choose all addresses of a cluster before any node listens, so the addresses must be
// distinct.
func TestFreeAddressesDiffer(t *testing.T) {
	seen := map[string]bool{}
	for range 400 {
		address, err := FreeAddress()
		if err != nil || seen[address] {
			t.Fatalf("got %s after %d others, %v", address, len(seen), err)
		}
		seen[address] = true
	}
}
