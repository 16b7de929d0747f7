package convert

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/serde"
)

// errForeign is the cause of a record whose schema belongs only to other topics.
var errForeign = errors.New("is not registered for this topic")

// recordType is a schema, and for Protobuf one of its messages.
type recordType struct {
	id   serde.ID
	name string
}

// Restrict makes the Detector accept only the schemas that are registered for its topic. Without that, a producer could
// reveal any schema to the readers of the table. properties has the topic's subject name strategies.
func (d *Detector) Restrict(properties map[string]string) {
	for _, part := range []*readers{&d.key, &d.value} {
		part.admitted = map[recordType]bool{}
		part.sharesNames = properties[part.strategyProperty] == schemaapi.RecordName
	}
}

// admit fails unless a record may use a schema. Its errors reveal nothing about that schema.
func (d *Detector) admit(ctx context.Context, part *readers, t recordType) error {
	if part.admitted[t] {
		return nil
	}
	subjects, err := d.registry.SubjectsOf(ctx, t.id)
	if err != nil && !isUnregistered(err) {
		return retriable(err)
	}
	isOwn := slices.Contains(subjects, part.subject) || slices.Contains(subjects, d.topic+"-"+t.name) ||
		(part.sharesNames && slices.Contains(subjects, t.name))
	if !isOwn { // the subject may be an alias
		latest, err := d.registry.Version(ctx, part.subject, -1)
		if err != nil && !isUnregistered(err) {
			return retriable(err)
		}
		isOwn = err == nil && slices.Contains(subjects, latest.Subject)
	}
	if !isOwn {
		return undecodable(fmt.Errorf("schema %s %w: register it under the subject %s, or set the topic's %s",
			t.id, errForeign, part.subject, part.strategyProperty))
	}
	if len(part.admitted) >= schemasMax {
		clear(part.admitted)
	}
	part.admitted[t] = true
	return nil
}
