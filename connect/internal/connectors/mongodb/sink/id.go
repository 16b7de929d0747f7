package sink

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// idStrategy returns the _id for a record.
type idStrategy func(m *message) (bson.Value, error)

func newIDStrategy(c *sdk.Config) (idStrategy, error) {
	name, part := class(c, "document.id.strategy"), "value"
	source := func(m *message) (bson.Doc, error) { return m.value, nil }
	if strings.Contains(name, "key") {
		part, source = "key", (*message).key
	}
	switch name {
	case "bsonoidstrategy":
		return func(m *message) (bson.Value, error) {
			return bson.Value{Type: bson.ObjectID, Data: append(binary.BigEndian.AppendUint32(nil, uint32(m.Time.Unix())), fingerprint(m)[:8]...)}, nil
		}, nil
	case "uuidstrategy":
		asText := c.Lower("document.id.strategy.uuid.format") == "string"
		return func(m *message) (bson.Value, error) { return uuidValue(fingerprint(m)[:16], asText), nil }, nil
	case "kafkametadatastrategy":
		return func(m *message) (bson.Value, error) {
			return bson.Of(fmt.Sprintf("%s#%d#%d", m.From.Topic, m.From.Partition, m.Offset)), nil
		}, nil
	case "fullkeystrategy":
		return fieldsOf(source, projection{}), nil
	case "partialkeystrategy", "partialvaluestrategy":
		prefix := "document.id.strategy.partial." + part + ".projection."
		p := newProjection(c, prefix)
		if p.patterns == nil { // the older properties
			p = newProjection(c, part+".projection.")
		} else if !c.Given(prefix+"type") || c.Lower(prefix+"type") == "none" {
			p.patterns = nil
		}
		if p.patterns == nil {
			return nil, client.Blame(prefix+"list", fmt.Errorf("must name fields, and %stype must be AllowList or BlockList", prefix))
		}
		return fieldsOf(source, p), nil
	}
	return func(m *message) (bson.Value, error) {
		d, err := source(m)
		switch id := d.Get("_id"); {
		case err != nil:
			return id, err
		case id.Absent():
			return id, fmt.Errorf("the %s has no field _id, which document.id.strategy requires", part)
		case strings.HasPrefix(name, "uuid") && id.Type != bson.Binary:
			return bson.ParseUUID(id.Text())
		default:
			return id, nil
		}
	}, nil
}

// fieldsOf returns the strategy whose IDs are documents.
func fieldsOf(source func(*message) (bson.Doc, error), p projection) idStrategy {
	return func(m *message) (bson.Value, error) {
		d, err := source(m)
		if d = p.apply(d); err == nil && d.Empty() { // all such records would overwrite one document
			err = errNoKey
		}
		return d.Value(), err
	}
}

// fingerprint identifies a record. Generated IDs derive from it, so that a record that is delivered again
// replaces its own document. The timestamp distinguishes the records of a recreated topic.
func fingerprint(m *message) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s#%d#%d#%d", m.From.Topic, m.From.Partition, m.Offset, m.Time.UnixMilli()))
	return sum[:]
}

func uuidValue(b []byte, asText bool) bson.Value {
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // the version and the variant
	if asText {
		return bson.Of(uuid.UUID(b).String())
	}
	return bson.OfBinary(4, b)
}
