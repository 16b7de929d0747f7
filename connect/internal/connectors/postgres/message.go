package postgres

import (
	"encoding/hex"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// messageCollection is the data collection of logical decoding messages in transaction metadata.
const messageCollection = "LOGICAL_DECODING_MESSAGE"

// messageSchemas describes the events for logical decoding messages.
type messageSchemas struct {
	key, value, block *sdk.Schema
	content           parser
	origin            relation // supplies the constants of the source block
}

func (s *source) newMessageSchemas() *messageSchemas {
	const in = "io.debezium.connector.postgresql."
	m := &messageSchemas{key: debezium.Named(sdk.Object, in+"MessageKey"), value: debezium.Named(sdk.Object, in+"MessageValue"), block: debezium.Named(sdk.Object, in+"Message")}
	content, parse := s.binary()
	m.content = parse
	m.key.Fields = []sdk.Field{{Name: "prefix", Schema: sdk.Optional(sdk.String)}}
	m.block.Fields = []sdk.Field{m.key.Fields[0], {Name: "content", Schema: content.AsOptional()}}
	m.value.Fields = []sdk.Field{
		{Name: "op", Schema: sdk.Required(sdk.String)}, {Name: "ts_ms", Schema: sdk.Optional(sdk.Int64)}, {Name: "source", Schema: s.sourceSchema},
		{Name: "transaction", Schema: debezium.TransactionSchema()}, {Name: "message", Schema: m.block},
	}
	c := &m.origin.constants
	c.prefix, c.database, c.space, c.name = s.Config.Text("topic.prefix"), s.Config.Text("database.dbname"), "", ""
	return m
}

// message emits the event for a call of pg_logical_emit_message.
func (s *source) message(d *decoder) {
	l := &s.log.decodeState
	transactional, end, prefix := d.byte()&1 != 0, d.uint64(), d.text()
	content := d.take(int(int32(d.uint32())))
	if transactional {
		l.counted.changes++
	}
	switch {
	case d.err != nil || !s.filter.prefixes.Allows(prefix):
	case !transactional: // the message arrives between transactions
		l.xid, l.when = 0, s.Now()
		r := s.messageEvent(prefix, content)
		r.Value.Value.(*sdk.Struct).Get("source").(*sdk.Struct).Set("txId", nil)
		s.at.commit = max(s.at.commit, end)
		s.emitChange([]sdk.Record{r})
		l.emit(nil)
	case s.advance(l.counted.events >= l.skip.events):
		s.emitChange(s.appendEvent(nil, messageCollection, s.messageEvent(prefix, content)))
	default:
		s.transactions.Count(messageCollection)
	}
}

func (s *source) messageEvent(prefix string, content []byte) sdk.Record {
	if s.messageSchemas == nil {
		s.messageSchemas = s.newMessageSchemas()
	}
	m := s.messageSchemas
	converted, _ := m.content(hex.EncodeToString(content)) // valid hexadecimal
	envelope := s.event(&m.origin, "m", tuple{}, tuple{}, "false").Value.Value.(*sdk.Struct).Values
	value := sdk.NewStruct(m.value).Set("op", "m").Set("ts_ms", s.Now().UnixMilli()).Set("source", envelope[2])
	value.Set("message", &sdk.Struct{Schema: m.block, Values: []any{prefix, converted}})
	return sdk.Record{
		Topic: debezium.TopicName(s.Config.Text("topic.prefix") + ".message"), Partition: -1,
		Key: sdk.Data{Schema: m.key, Value: &sdk.Struct{Schema: m.key, Values: []any{prefix}}}, Value: sdk.Data{Schema: m.value, Value: value},
	}
}
