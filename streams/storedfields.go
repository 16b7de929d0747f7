package streams

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/moldau/moldau/streams/internal/fields"
)

// encoding/json ignores a member that its type lacks, so a renamed field would silently start from zero. The stored
// topology therefore has the members of each topic's values. Decoding strictly instead would stop an old instance at
// a field that a new one has added during a rolling restart.

// membersOf returns the JSON members of the values of a codec. It must be called after the last call of Use.
func membersOf[T any](codec Codec[T]) fields.Members {
	switch c := any(codec).(type) {
	case JSON[T]:
		return fields.MembersOf(reflect.TypeFor[T]())
	case wholeCodec[T]:
		fallback, _ := c.fallback() // without a fallback, no value is stored as JSON
		return membersOf(fallback)
	case pieceCodec:
		parts := fields.Members{}
		for name := range sortedKeys(c) {
			parts[name] = c[name].members()
		}
		return parts
	}
	return nil
}

// lostFields returns the stored fields that this version would ignore, as Config.DroppedFields names them.
func (c *comparison) lostFields(owner string, was, now storedTopic) (lost []string) {
	for _, path := range was.Members.Lost(now.Members) {
		name := owner + "." + path
		if !slices.Contains(c.a.cfg.DroppedFields, name) {
			lost = append(lost, name)
		}
	}
	return lost
}

func describeLostFields(lost []string) string {
	return fmt.Sprintf("the fields %q, which the type of this version lacks (keep the stored name of a renamed field "+
		"in its json tag, or list the fields in Config.DroppedFields to discard their values)", lost)
}
