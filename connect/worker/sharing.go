package worker

import (
	"context"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
)

// sharesDestination reports whether another topic of the sink may have rows in the destination of a truncate.
func (s *sinkRun) sharesDestination(
	ctx context.Context, o sinkOffsets, topic string, r *sdk.Record, to sdk.Copy,
) (bool, error) {
	other := s.copyOf(topic)
	if !isSame(other, to) || to.NameOf == nil {
		return isSame(other, to), nil
	}
	var sample *kgo.Record
	isLast := func(raw *kgo.Record) bool {
		marker, _ := truncateOf(raw) // the partition's own task reports an invalid header
		if raw.Value != nil {
			sample = withoutMarker(raw, marker)
		}
		return sample != nil
	}
	isUsed := false
	for p := int32(0); int(p) < len(o.ends[topic]) && sample == nil; p++ {
		from, end := o.begins[topic][p].Offset, o.ends[topic][p].Offset
		isUsed = isUsed || end > 0
		err := s.probe(ctx, func(client *kgo.Client) error {
			_, err := scan(ctx, client, o.topics[topic], p, from, end, s.parse, isLast)
			return err
		})
		if err != nil {
			return false, err
		}
	}
	if sample == nil {
		return isUsed, nil
	}
	event := sdk.Record{Topic: topic}
	_, err := s.decode(ctx, sample, &event)
	isOneTable := err == nil && isNamedAfter(topic, event.Value.Value)
	if !isOneTable { // one event says nothing about the others
		return true, nil
	}
	name := other.NameOf(event.Value.Value)
	return name == "" || strings.EqualFold(name, to.NameOf(r.Value.Value)), nil
}

// isNamedAfter reports whether a topic ends with the table of a change event, as it does unless a transform has chosen
// it. A source replaces the characters that a topic cannot have.
func isNamedAfter(topic string, value any) bool {
	event, _ := value.(*sdk.Struct)
	if event == nil {
		return false
	}
	source, _ := event.Get("source").(*sdk.Struct)
	if source == nil {
		return false
	}
	table, _ := source.Get("table").(string)
	plain := func(c rune) rune {
		if c > unicode.MaxASCII || (!unicode.IsLetter(c) && !unicode.IsDigit(c)) {
			return -1
		}
		return c
	}
	return strings.HasSuffix(strings.Map(plain, topic), strings.Map(plain, table))
}
