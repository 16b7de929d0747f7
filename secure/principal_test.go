package secure

import (
	"encoding/hex"
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/jvm"
)

// DN must match Java exactly. Otherwise a Deny ACL that was written for Kafka would not apply.
func TestDNIsJavas(t *testing.T) {
	subjects := []struct{ der, name string }{
		{"30243110300e060355042a0c074d616c6c6f72793110300e06035504030c076d616c6c6f7279", "CN=mallory,2.5.4.42=#0c074d616c6c6f7279"},
		{"300e310c300a060355040b1303523d44", `OU=R\=D`},
		{"301c311a301806035504030c116123622c632b643c653e663b6722685c69", `CN=a\#b\,c\+d\<e\>f\;g\"h\\i`},
		{"30123110300e06035504030c072020612062200d", "CN=\\ \\ a b\\ \\\r"},
		{"3011310f300d06035504030c060a096100620a", "CN=\n\ta\\00b\n"},
		{"300e310c300a06035504030c03202020", `CN=\ \ \ `},
		{"30143112301006035504030c09c3a9e4b896f09f9880", "CN=é世😀"},
		{"300f310d300b06035504031404636166e9", "CN=café"},
		{"3016311430120603550403140b636166e98278f09f79c080", "CN=café\u0082xð\u009fyÀ\u0080"},
		{"30163114301206035504030c0b636166e98278f09f79c080", "CN=caf\ufffdx\ufffdy\ufffd\ufffd"},
		{"3011310f300d06035504031e06006100e94e16", "CN=aé世"},
		{"300f310d300b0603550403120431322033", "CN=#120431322033"},
		{"300f310d300b06035504031c0400000061", "CN=#1c0400000061"},
		{"300e310c300a06035504031b0367656e", "CN=gen"},
		{"300e310c300a06035504031a03766973", "CN=#1a03766973"},
		{"303c3112301006092a864886f70d010901160361406231133011060a0992268993f22c64011916036f72673111300f060a0992268993f22c6401010c0175", "UID=u,DC=org,1.2.840.113549.1.9.1=#1603614062"},
		{"30473114300806035504030c01613008060355040b0c0162310a30080603550405130131310b300906035504061302435a310a30080603550409130178310a30080603550408130179", "ST=y,STREET=x,C=CZ,2.5.4.5=#130131,CN=a+OU=b"},
		{"300b3109300706035504030c00", "CN="},
		{"300e310c300a06035504030303006162", "CN=#0303006162"},
		{"3000", ""},
		{"300d310b3009060355040c1e020061", "2.5.4.12=#1e020061"},
	}
	args := []string{"testdata/Names.java"}
	var want strings.Builder
	for _, s := range subjects {
		der, err := hex.DecodeString(s.der)
		if err != nil {
			t.Fatal(err)
		}
		if got := DN(der); got != s.name {
			t.Errorf("%s is %q, want %q", s.der, got, s.name)
		}
		args = append(args, s.der)
		want.WriteString(s.name + "\x00")
	}
	t.Run("Java", func(t *testing.T) {
		got, err := exec.Command(jvm.Program(t), args...).Output()
		if err != nil || string(got) != want.String() {
			t.Errorf("got %q, %v\nwant %q", got, err, want.String())
		}
	})
}
