package mirrorapi

import "testing"

// FuzzDecode checks that a request survives its encoding, and that a truncated one is never allowed.
func FuzzDecode(f *testing.F) {
	f.Add(Request{Op: OpAppend, Offset: -1, State: Following, Source: "a b"}.Encode())
	f.Add([]byte{byte(OpAppend)})
	f.Fuzz(func(t *testing.T, b []byte) {
		r := Decode(b)
		if again := Decode(r.Encode()); again != r {
			t.Errorf("decoded %+v, and then %+v", r, again)
		}
		if len(b) < fixedBytes && r.Op.AllowedIn(Following) {
			t.Errorf("the truncated request %x is allowed", b)
		}
	})
}
