package redis

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// fieldsMax is the maximum number of fields of a value. Lua can pass about 8000 arguments.
const fieldsMax = 3000

// hashScript changes a hash atomically. Its arguments are the time to live, the number of
// arguments for HSET, those arguments, and the fields to delete.
const hashScript = `local n = ARGV[2] + 2
if n > 2 then redis.call('HSET', KEYS[1], unpack(ARGV, 3, n)) end
if #ARGV > n then redis.call('HDEL', KEYS[1], unpack(ARGV, n + 1)) end
if ARGV[1] ~= '0' then redis.call('EXPIRE', KEYS[1], ARGV[1]) end
return 0`

// A connection that has changed nothing has no writes for WAIT to confirm. A repeated delete changes
// nothing, although its first attempt may be unconfirmed. With redis.wait.replicas, the sink therefore
// uses scripts that always write.
const (
	deleteScript = `if redis.call('DEL', KEYS[1]) == 0 then
  redis.call('SET', KEYS[1], '')
  redis.call('DEL', KEYS[1])
end
return 0`
	// nullsScript deletes the fields in its arguments after the first two, as hashScript does.
	nullsScript = `if #ARGV > 2 then redis.call('HSET', KEYS[1], ARGV[3], '') end
` + hashScript
)

// streamScript appends the records that the stored position does not include, by the rules of
// tabular.Position, and returns the number of other records. Its keys are the stream and the hash of
// positions. Its arguments are the field of the position and the maximum length, and for each
// record the offset, the timestamp, the topic's digest, the time to live, the number of arguments for
// XADD and those arguments. Redis does not roll a script back, so the script first checks that it can
// write the position, and stores the position after every entry.
//
// A script that follows another in a pipeline must not move the position past the records of a script that has failed.
// It therefore returns -1 and appends nothing unless the position is that of the preceding record.
const streamScript = `local stored = redis.call('HGET', KEYS[2], ARGV[1]) or '-1 0 0'
redis.call('HSET', KEYS[2], ARGV[1], stored)
local last, time, topic = string.match(stored, '(%S+) (%S+) (%S+)')
if ARGV[3] ~= '' and ARGV[3] ~= last .. ' ' .. topic then return -1 end
local i, skipped = 4, 0
while i <= #ARGV do
  local stop = i + 4 + ARGV[i + 4]
  local newer = tonumber(ARGV[i + 1]) > tonumber(time)
  if newer or tonumber(ARGV[i]) > tonumber(last) then
    redis.call('XADD', KEYS[1], '*', unpack(ARGV, i + 5, stop))
    last, topic = ARGV[i], ARGV[i + 2]
    if newer then time = ARGV[i + 1] end
    redis.call('HSET', KEYS[2], ARGV[1], last .. ' ' .. time .. ' ' .. topic)
  elseif topic ~= ARGV[i + 2] and topic ~= '0' and ARGV[i + 2] ~= '0' then
    return redis.error_reply('ERR the topic was recreated or is in another cluster, and offset ' .. ARGV[i] ..
      ' is not newer than the entries of the stream: to append the records, run HDEL ' .. KEYS[2] .. ' ' .. ARGV[1])
  else
    skipped = skipped + 1
  end
  if ARGV[i + 3] ~= '0' then redis.call('EXPIRE', KEYS[1], ARGV[i + 3]) end
  i = stop + 1
end
if ARGV[2] ~= '0' then redis.call('XTRIM', KEYS[1], 'MAXLEN', '~', ARGV[2]) end
return skipped`

func (s *sink) keyspace(r *sdk.Record) string {
	return strings.ReplaceAll(s.Config.Text("redis.keyspace"), "${topic}", r.Topic)
}

// keyOf returns the Redis key of a string or a hash.
func (s *sink) keyOf(r *sdk.Record) (string, error) {
	if tabular.IsNull(r.Key.Value) {
		return "", errors.New("the record has no key: use the ValueToKey and ExtractField transforms")
	}
	if tabular.IsObject(r.Key.Value) {
		return "", errors.New("the record's key has fields: select one with the ExtractField transform, or use the string converter")
	}
	key, err := tabular.Raw(r.Key)
	if prefix := s.keyspace(r); prefix != "" {
		return prefix + s.Config.Text("redis.separator") + string(key), err
	}
	return string(key), err
}

// ttlOf returns a record's time to live in seconds, or "0".
func (s *sink) ttlOf(r *sdk.Record) (string, error) {
	ttl := s.Config.Number("redis.key.ttl")
	for _, h := range r.Headers {
		if h.Name != "redis.key.ttl" {
			continue
		}
		text, _ := tabular.Raw(h.Data) // an error leaves no number
		n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err != nil || n > ttlMax {
			return "", fmt.Errorf("the header redis.key.ttl must be a number of seconds up to %d", int64(ttlMax))
		}
		if n > 0 {
			ttl = n
		}
	}
	return strconv.FormatInt(max(ttl, 0), 10), nil
}

// fieldsOf returns the names and values of the fields that are not null, and the names of the null
// fields. For an update, it omits the fields that Debezium marks as unchanged.
func fieldsOf(d sdk.Data, update bool) (pairs, nulls []string, err error) {
	fields, err := tabular.FieldsOf(d)
	if err != nil {
		return nil, nil, fmt.Errorf("the value has type %T, but a hash requires a struct or a JSON object: check the converter, or set redis.type=STRING", d.Value)
	}
	if len(fields) == 0 || len(fields) > fieldsMax {
		return nil, nil, fmt.Errorf("the value has %d fields, but must have 1 to %d", len(fields), fieldsMax)
	}
	for _, f := range fields {
		if tabular.IsNull(f.Value) {
			nulls = append(nulls, f.Name)
			continue
		}
		if update && tabular.IsUnavailable(f.Value) {
			continue
		}
		value, err := tabular.Raw(f.Data)
		if err != nil {
			return nil, nil, fmt.Errorf("field %s: %w", f.Name, err)
		}
		pairs = append(pairs, f.Name, string(value))
	}
	return pairs, nulls, nil
}

// update returns the command that writes or deletes a string or a hash.
func (s *sink) update(r *sdk.Record, ttl string) (keyed, error) {
	key, err := s.keyOf(r)
	waits := s.client.server.replicas > 0
	if tabular.IsNull(r.Value.Value) && waits {
		return keyed{key, command{"EVAL", deleteScript, "1", key}}, err
	}
	if err != nil || tabular.IsNull(r.Value.Value) {
		return keyed{key, command{"DEL", key}}, err
	}
	if s.kind == "string" {
		value, err := tabular.Raw(r.Value)
		if ttl == "0" {
			return keyed{key, command{"SET", key, string(value)}}, err
		}
		return keyed{key, command{"SET", key, string(value), "EX", ttl}}, err
	}
	pairs, nulls, err := fieldsOf(r.Value, true)
	if ttl == "0" && len(nulls) == 0 && len(pairs) > 0 {
		return keyed{key, append(command{"HSET", key}, pairs...)}, err
	}
	script := hashScript
	if waits && len(pairs) == 0 {
		script = nullsScript
	}
	return keyed{key, append(append(command{"EVAL", script, "1", key, ttl, strconv.Itoa(len(pairs))}, pairs...), nulls...)}, err
}

// entry returns the arguments of streamScript for one record.
func (s *sink) entry(r *sdk.Record, ttl string) (keyed, error) {
	if tabular.IsNull(r.Value.Value) {
		return keyed{}, tabular.Skip("a stream cannot hold a tombstone")
	}
	value := r.Value
	if !tabular.IsObject(value.Value) {
		value = sdk.Data{Schema: &sdk.Schema{Type: sdk.Map, Elem: value.Schema}, Value: map[string]any{"value": value.Value}}
	}
	pairs, _, err := fieldsOf(value, false)
	if err == nil && len(pairs) == 0 {
		err = errors.New("all fields of the value are null, but a stream entry requires a field")
	}
	at := tabular.PositionOf(r)
	head := command{strconv.FormatInt(r.Offset, 10), strconv.FormatInt(at.Time, 10), strconv.FormatInt(at.Topic, 10), ttl, strconv.Itoa(len(pairs))}
	return keyed{s.keyspace(r), append(head, pairs...)}, err
}

// positionOf returns the hash and the field that hold the position of a partition in a stream. With
// sameSlot, the hash has the slot of the stream.
func (s *sink) positionOf(stream string, from sdk.TopicPartition, sameSlot bool) (key, field string) {
	key = stream + ":moldau-offsets"
	if sameSlot && hashTag(stream) == stream {
		key = "{" + stream + "}:moldau-offsets"
	}
	return key, fmt.Sprintf("%s/%s/%d", s.Connector, from.Topic, from.Partition)
}

// appendEntries returns the command that appends entries from one partition to one stream. preceding is the
// partition's previous entry in the same pipeline, or nil.
func (s *sink) appendEntries(from sdk.TopicPartition, preceding command, entries []keyed) keyed {
	stream := entries[0].key
	positions, field := s.positionOf(stream, from, s.client.server.cluster || s.crossSlot[stream])
	c := command{"EVAL", streamScript, "2", stream, positions, field,
		fmt.Sprint(s.Config.Number("redis.stream.maxlen")), ""}
	if preceding != nil {
		c[len(c)-1] = preceding[0] + " " + preceding[2]
	}
	c = slices.Grow(c, len(entries)*len(entries[0].command))
	for _, e := range entries {
		c = append(c, e.command...)
	}
	return keyed{stream, c}
}
