package fakebigquery

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// The gRPC status codes and the values of StorageErrorCode.
const (
	invalidArgument, notFound, alreadyExists, permissionDenied, outOfRange, unimplemented, unauthenticated = 3, 5, 6, 7, 11, 12, 16
	streamNotFound, streamFinalized, extraFields, offsetExists, offsetOutOfRange                           = 3, 6, 7, 8, 9
)

const resourceExhausted = 8

const requestBytesMax = 10 << 20

// message is a decoded Protobuf message. A varint is stored as its encoding.
type message map[protowire.Number][][]byte

func decode(b []byte) message {
	m := message{}
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			break
		}
		value := b[protowire.SizeTag(number):n]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		m[number], b = append(m[number], value), b[n:]
	}
	return m
}

func (m message) bytes(number protowire.Number) []byte {
	if len(m[number]) == 0 {
		return nil
	}
	return m[number][0]
}

func (m message) int(number protowire.Number) int {
	n, _ := protowire.ConsumeVarint(m.bytes(number))
	return int(n)
}

// encode encodes pairs of field numbers and values.
func encode(pairs ...any) []byte {
	b := []byte{}
	for i := 0; i < len(pairs); i += 2 {
		number := protowire.Number(pairs[i].(int))
		if n, ok := pairs[i+1].(int); ok {
			b = protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), uint64(n))
		} else {
			b = protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), fmt.Sprintf("%s", pairs[i+1]))
		}
	}
	return b
}

// status is a google.rpc.Status with an optional StorageError.
type status struct {
	code, storage int
	text          string
}

func (s *status) encode() []byte {
	if s.storage == 0 {
		return encode(1, s.code, 2, s.text)
	}
	return encode(1, s.code, 2, s.text, 3, encode(1, "type.googleapis.com/google.cloud.bigquery.storage.v1.StorageError", 2, encode(1, s.storage, 3, s.text)))
}

type stream struct {
	table     *table
	rows      int
	finalized bool
}

// connection is the state of a call.
type connection struct {
	resource   string
	descriptor protoreflect.MessageDescriptor
	schema     []field
	defaults   map[string]bool // the columns whose missing values mean the default in the current request
}

func (s *Server) serveGRPC(w http.ResponseWriter, r *http.Request, method string) {
	if r.ProtoMajor != 2 || r.Header.Get("Te") != "trailers" || !strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		w.WriteHeader(http.StatusUnsupportedMediaType)
		return
	}
	w.Header().Set("Content-Type", "application/grpc")
	end, prefix, c := &status{}, "", &connection{}
	for header := make([]byte, 5); ; {
		if _, err := io.ReadFull(r.Body, header); err != nil {
			break
		}
		request := make([]byte, binary.BigEndian.Uint32(header[1:]))
		if _, err := io.ReadFull(r.Body, request); err != nil {
			break
		}
		response, failed := s.handle(r, method, c, request)
		if failed != nil {
			end = failed
			break
		}
		_, _ = w.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(response))), response...)) // the next read fails too
		w.(http.Flusher).Flush()
		prefix = http.TrailerPrefix
	}
	if w.Header().Set(prefix+"Grpc-Status", strconv.Itoa(end.code)); end.code != 0 {
		w.Header().Set(prefix+"Grpc-Message", url.PathEscape(end.text))
		w.Header().Set(prefix+"Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(end.encode()))
	}
}

func (s *Server) handle(r *http.Request, method string, c *connection, encoded []byte) (response []byte, failed *status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	request := decode(encoded)
	if c.resource == "" {
		c.resource = string(request.bytes(1))
		s.calls[method]++
	}
	routing, _ := url.ParseQuery(r.Header.Get("X-Goog-Request-Params"))
	code, applied := 0, true
	switch {
	case !s.authenticated(r):
		return nil, &status{code: unauthenticated, text: "Request had invalid authentication credentials."}
	case len(encoded) > requestBytesMax:
		return nil, &status{code: invalidArgument, text: "MessageSize is too large."}
	case routing.Get(map[string]string{"CreateWriteStream": "parent", "FinalizeWriteStream": "name", "AppendRows": "write_stream"}[method]) != c.resource:
		return nil, &status{code: invalidArgument, text: "Cannot route the request without x-goog-request-params."}
	case s.fault != nil:
		code, applied = s.fault(method, c.resource)
	}
	if code == 0 || applied {
		response, failed = s.perform(method, c, request)
	}
	if code != 0 {
		return nil, &status{code: code, text: "injected fault"}
	}
	return response, failed
}

func (s *Server) perform(method string, c *connection, request message) ([]byte, *status) {
	name, id, _ := strings.Cut(strings.TrimPrefix(c.resource, datasetPath+"/tables/"), "/streams/")
	t, to := s.tables[name], s.streams[c.resource]
	if t == nil {
		return nil, &status{code: permissionDenied, text: "Permission 'TABLES_UPDATE_DATA' denied on resource '" + c.resource + "' (or it may not exist)."}
	}
	if t.stale == nil && s.clock.Now().Before(t.writable) {
		return nil, &status{code: notFound, text: "Requested entity was not found."}
	}
	if t.lag > 0 && t.stale == nil {
		t.lag--
		return nil, &status{code: notFound, text: "Requested entity was not found."}
	}
	switch {
	case method == "CreateWriteStream" && !s.created.Take(s.clock.Now()):
		return nil, &status{code: resourceExhausted, text: "Exceeds quota limit subject: CreateWriteStream requests."}
	case method == "CreateWriteStream" && decode(request.bytes(2)).int(2) == 1:
		s.serial++
		name = fmt.Sprint(c.resource, "/streams/", s.serial)
		s.streams[name] = &stream{table: t}
		return encode(1, name, 2, 1), nil
	case method == "AppendRows" && id == "_default":
		return appendRows(t, nil, c, request)
	case method == "CreateWriteStream":
		return nil, &status{code: unimplemented, text: "the fake has only committed streams"}
	case to == nil || to.table != t:
		return nil, &status{notFound, streamNotFound, "Stream is not found."}
	case method == "AppendRows":
		return appendRows(t, to, c, request)
	}
	to.finalized = true
	return encode(1, to.rows), nil
}

// appendRows appends to a created stream, or to the default stream if to is nil.
func appendRows(t *table, to *stream, c *connection, request message) (response []byte, failed *status) {
	data := decode(request.bytes(4))
	if c.descriptor == nil { // a connection does not see later changes to the table
		if c.schema = t.Schema.Fields; t.lag > 0 {
			c.schema, t.lag = t.stale, t.lag-1
		}
		if c.descriptor, failed = describe(decode(data.bytes(1)).bytes(1), c.schema); failed != nil {
			return nil, failed
		}
	}
	reject := func(s status) ([]byte, *status) { return encode(2, s.encode()), nil }
	offset, hasOffset := decode(request.bytes(2)).int(1), len(request[2]) > 0
	switch {
	case to == nil && hasOffset:
		return reject(status{code: invalidArgument, text: "The default stream has no offsets."})
	case to != nil && to.finalized:
		return reject(status{invalidArgument, streamFinalized, "Stream has been finalized and cannot be appended."})
	case hasOffset && offset < to.rows:
		return reject(status{alreadyExists, offsetExists, "The offset is within stream."})
	case hasOffset && offset > to.rows:
		return reject(status{outOfRange, offsetOutOfRange, "The offset is beyond stream."})
	}
	c.defaults = map[string]bool{}
	for _, entry := range request[7] {
		c.defaults[string(decode(entry).bytes(1))] = decode(entry).int(2) == 2
	}
	var rows []row
	for i, encoded := range decode(data.bytes(2))[1] {
		r, err := c.row(encoded, to == nil && len(t.Constraints.PrimaryKey.Columns) > 0)
		if rows = append(rows, r); err != nil {
			response = append(response, encode(4, encode(1, i, 2, 1, 3, err.Error()))...)
		}
	}
	if response != nil || len(rows) == 0 {
		return append(response, encode(2, (&status{code: invalidArgument, text: "Errors found while processing rows."}).encode())...), nil
	}
	if t.rows = append(t.rows, rows...); to == nil {
		return encode(1, ""), nil
	}
	to.rows += len(rows)
	return encode(1, encode(1, encode(1, to.rows-len(rows)))), nil
}
