package clusterlevel

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

const (
	// Version05 is the level of version 0.5.0.
	Version05 = 4
	// Version06 is the level of version 0.6.0. It allows everything that 0.5.0 cannot read or enforce.
	Version06 = 5

	// AutomaticMax is the highest level that a cluster reaches without a finalization. It is also the
	// lowest level at which this binary serves clients.
	AutomaticMax = Version05
	// Newest is the highest level that this binary supports.
	Newest = Version06
)

// RequiredVersion returns the first version that supports a level. The metadata stores it with the
// level, so that an older binary can name the version that it must be replaced with. The result is
// empty for the levels of the releases that did not store it.
func RequiredVersion(level int16) string {
	switch level {
	case Version05:
		return "0.5.0"
	case Version06:
		return "0.6.0"
	}
	return ""
}

// Feature is the name of the level in registrations and in UpdateFeatures requests.
const Feature = extension.FeatureLevel

// State is one broker's view of the cluster. It can be outdated for a moment after a finalization.
type State struct {
	// Level is the cluster level. Apache Kafka and Moldau 0.1.0 report none.
	Level *int16
	// Supported is the highest level that the broker supports. It is 0 before version 0.4.0.
	Supported int16
	// MetadataVersion is Kafka's finalized metadata.version, or nil.
	MetadataVersion *int16
	// Unfinalized is set if the broker has not completed a switch from Kafka's controllers.
	Unfinalized bool
}

// Allows reports whether a client may store what the given level introduces. A cluster without
// levels cannot be finalized, so it allows everything.
func (s State) Allows(level int16) bool { return s.Level == nil || *s.Level >= level }

// Read requests the state from a broker. It needs no permission.
func Read(ctx context.Context, broker kmsg.Requestor) (State, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
	req.UnknownTags.Set(extension.TagLevel, nil)
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && resp.ErrorCode != 0 { // the broker imports this package, and does not link package kerr
		err = fmt.Errorf("ApiVersions returned error code %d", resp.ErrorCode)
	}
	if err != nil {
		return State{}, fmt.Errorf("read the cluster level: %w", err)
	}
	var s State
	for _, f := range resp.FinalizedFeatures {
		if f.Name == "metadata.version" {
			s.MetadataVersion = &f.MaxVersionLevel
		}
	}
	for _, f := range resp.SupportedFeatures {
		if f.Name == Feature {
			s.Supported = f.MaxVersion
		}
		s.Unfinalized = s.Unfinalized || f.Name == extension.FeatureUnfinalized
	}
	resp.UnknownTags.Each(func(key uint32, value []byte) {
		if key == extension.TagLevel && len(value) == 2 {
			s.Level = new(int16(binary.BigEndian.Uint16(value)))
		}
	})
	return s, nil
}
