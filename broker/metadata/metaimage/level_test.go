package metaimage

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TestLevel checks that the level never decreases, that a snapshot preserves it, and that an
// unknown level is an error.
func TestLevel(t *testing.T) {
	apply := func(m *Image, level Level) (*Image, error) {
		next, _, err := m.Apply([]metarecord.Record{&metarecord.FeatureLevel{Name: FeatureMetadataVersion, FeatureLevel: 33, Level: int16(level)}}, m.Offset()+1, 1)
		return next, err
	}
	m := New("c")
	for _, level := range []Level{LevelNone, LevelNewest, LevelNone} { // the last case is how Kafka's tools change metadata.version
		next, err := apply(m, level)
		if err != nil || next.Level() != max(m.Level(), level) {
			t.Fatalf("level %d after %d became %d: %v", level, m.Level(), next.Level(), err)
		}
		m = next
	}
	if l := loadCheckpoint(t, checkpointOf(t, m), m.Offset()).Level(); l != LevelNewest {
		t.Errorf("a snapshot has level %d", l)
	}
	if _, err := apply(m, LevelNewest+1); !errors.Is(err, metarecord.ErrTooNew) {
		t.Errorf("a level that this binary does not support: %v", err)
	}
}

// A binary names the version that a later release has stored with its level.
func TestNewerLevelNamesItsVersion(t *testing.T) {
	if LevelNewest.Record(33).RequiredVersion == "" {
		t.Error("the newest level has no required version")
	}
	future := (LevelNewest + 1).Record(33)
	future.RequiredVersion = "7.1.0"
	_, _, err := New("c").Apply([]metarecord.Record{future}, 0, 1)
	if err == nil || !strings.Contains(err.Error(), "start moldau 7.1.0 or later") {
		t.Errorf("got the error %v", err)
	}
}
