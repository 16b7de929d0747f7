package dump

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// TestPasswordsAreNotDumped checks that a dump shows user names but nothing from which passwords
// could be guessed.
func TestPasswordsAreNotDumped(t *testing.T) {
	secret := []byte("hunter2")
	user := &metarecord.UserScramCredential{Name: "alice", Mechanism: 2, Salt: secret, StoredKey: secret, ServerKey: secret, Iterations: 8192}
	o, err := metadataFields(&batch.Record{Value: metarecord.Encode(nil, user, 0)})
	if err != nil {
		t.Fatal(err)
	}
	data := o[0].value.(object)[2].value.(object)
	if got, want := fmt.Sprint(data), "[{name alice} {mechanism 2} {salt (hidden)} {storedKey (hidden)} {serverKey (hidden)} {iterations 8192}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
