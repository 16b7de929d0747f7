package store

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

// reservedProperty is the metadata property that lists reserved field names. These are the names of
// removed fields that must not be reused.
const reservedProperty = "confluent:reserved"

func reserved(m *schema.Metadata) (names []string) {
	if m == nil {
		return nil
	}
	for name := range strings.SplitSeq(m.Properties[reservedProperty], ",") {
		if name = strings.TrimSpace(name); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// reservedFields reports the reserved names that a candidate uses, and the names that the previous
// version reserved but the candidate does not.
func reservedFields(p *prepared, olders []*Schema) (messages []string) {
	now := reserved(p.Metadata)
	if len(olders) > 0 {
		for _, name := range reserved(olders[len(olders)-1].Metadata) {
			if !slices.Contains(now, name) {
				messages = append(messages, "The new schema has reserved field "+name+" removed from its metadata which is present in the old schema's metadata.")
			}
		}
	}
	for _, name := range now {
		if p.parsed.HasField(name) {
			messages = append(messages, "The new schema has field that conflicts with the reserved field "+name+".")
		}
	}
	return messages
}
