package row

import (
	"bytes"
	"testing"
)

// FuzzDecode checks that a decoded row has a stable encoding.
func FuzzDecode(f *testing.F) {
	f.Add(Append(nil, Row{Null, Int(-1), Double(0.5), List(Row{Bool(true)}), Map(Row{String("k"), Bytes([]byte{0})})}))
	f.Add(AppendValue(nil, FromTwosComplement([]byte("more than 64 bits"))))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := Decode(nil, data)
		if err != nil {
			return
		}
		encoded := Append(nil, r)
		if again, err := Decode(nil, encoded); err != nil || !bytes.Equal(Append(nil, again), encoded) {
			t.Errorf("%x is not stable: %v", encoded, err)
		}
	})
}
