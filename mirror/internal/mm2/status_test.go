package mm2

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/java/properties"
)

func TestLagIsNeverUnderstated(t *testing.T) {
	var l lag
	for i := range int64(1000) {
		l = l.with(sample{end: 10 * (i + 1), at: clock.Mono(i)}, 0)
	}
	for position := int64(0); position < 10000; position += 7 {
		if since, behind := l.since(position); !behind || int64(since) > position/10 {
			t.Fatalf("offset %d first existed at %d, but the lag starts at %d", position, position/10, since)
		}
	}
	if _, behind := l.since(10000); behind || len(l.waiting) > samplesMax {
		t.Errorf("behind at the end: %v; %d samples", behind, len(l.waiting))
	}
}

func TestSecuritySettingsAreEnforcedOrRejected(t *testing.T) {
	for line, want := range map[string]string{
		"B.ssl.trustore.location=f": "cluster B: unknown setting",
		"B.securty.protocol=SSL":    "resembles a security setting",
		"B.security.protocol=SSL\nB.producer.security.protocol=PLAINTEXT": "differs from security.protocol",
	} {
		given, _ := properties.Parse("f", strings.NewReader("clusters=A,B\nbootstrap.servers=h:1\nA->B.enabled=true\n"+line))
		if _, _, _, err := Load(given, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
