package rest

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/display"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// single returns the session and the only statement of a request. SET and DEFINE may precede it.
func (a *api) single(ctx context.Context, req *request) (*engine.Session, engine.Statement, error) {
	s, stmts, err := a.parse(ctx, req)
	for i, stmt := range stmts {
		if i == len(stmts)-1 {
			return s, stmt, nil
		}
		if !s.Configure(stmt) {
			break
		}
	}
	if err == nil {
		err = &requestError{http.StatusBadRequest, errors.New("the request must have exactly one query or PRINT statement")}
	}
	return nil, engine.Statement{}, err
}

// negotiate returns the first type of the Accept header that is offered, or else the first offer.
func negotiate(r *http.Request, offers ...string) string {
	for entry := range strings.SplitSeq(r.Header.Get("Accept"), ",") {
		name, _, _ := strings.Cut(entry, ";")
		if name = strings.ToLower(strings.TrimSpace(name)); slices.Contains(offers, name) {
			return name
		}
	}
	return offers[0]
}

// query serves /query and /query-stream, which differ in their default media type.
func (a *api) query(w http.ResponseWriter, r *http.Request) error {
	var req request
	if err := readBody(w, r, &req); err != nil {
		return err
	}
	s, stmt, err := a.single(r.Context(), &req)
	if err != nil {
		return err
	}
	out := &results{out: &stream{w: w}, media: negotiate(r, typeDelimited, typeJSON, typeV1, typeProtobuf)}
	if r.URL.Path == "/query" {
		out.media = negotiate(r, typeV1, typeDelimited, typeProtobuf)
	}
	var end engine.End
	if print, ok := stmt.AST.(*ast.Print); ok {
		err = s.Print(r.Context(), print, lines{out})
	} else if out.query, err = s.Query(r.Context(), stmt); err == nil {
		// Widespread clients decode each chunk of such a response as exactly one element.
		out.out.piecewise = out.query.Mode == plan.Push || out.media == typeDelimited && r.ProtoMajor == 2
		end, err = out.query.Run(r.Context(), out)
	}
	if !out.started {
		return &statementError{error: err, text: stmt.Text}
	}
	out.all.writeHeader(out.out)
	out.finish(end, err)
	return nil
}

// results writes the result of a query in one of the media types:
//
//	typeDelimited  one line with the header, then one line with an array per row
//	typeJSON       the same elements in one array
//	typeV1         an array of objects with the key header, row, finalMessage or errorMessage
//	typeProtobuf   like typeV1, with each row as a Protobuf message
//
// Only typeV1 can represent tombstones.
type results struct {
	out     *stream
	media   string
	query   *engine.Query // nil for PRINT
	started bool
	proto   format.Encoder
	scratch []byte
	// all holds the warnings for the header, and unsent those for the next element that is an object.
	all, unsent warnings
}

// Warn implements engine.Sink.
func (r *results) Warn(message string) error {
	r.all.add(message)
	if !r.query.InlineWarnings() {
		r.unsent.add(message)
		return nil
	}
	b := marshal(object{"warning": message})
	switch {
	case r.media == typeDelimited:
		b = append(b, '\n')
	case r.endsWithMessage():
		b = append(b, ",\n"...)
	default:
		b = append([]byte(",\n"), b...)
	}
	return r.out.write(b)
}

func (r *results) tagged() bool { return r.media == typeV1 || r.media == typeProtobuf }

// endsWithMessage reports whether a final message follows the rows. Clients read typeV1 line by
// line, so each row then ends with its separator.
func (r *results) endsWithMessage() bool { return r.tagged() && r.query.Mode != plan.PullTable }

func (r *results) begin(media string, first []byte) error {
	r.started = true
	r.out.w.Header().Set("Content-Type", media)
	return r.out.write(first)
}

// Start implements engine.Sink.
func (r *results) Start() error {
	q := r.query
	columns := types.Schema(slices.Clone(q.Columns))
	names, typeNames := make([]string, len(columns)), make([]string, len(columns))
	for i, c := range columns {
		if names[i], typeNames[i] = c.Name, c.Type.String(); q.Mode != plan.PullTable || c.Role != types.RoleKey {
			columns[i] = types.Column{Name: c.Name, Type: c.Type}
		}
	}
	header := object{"queryId": q.ID, "columnNames": names, "columnTypes": typeNames}
	if r.media == typeDelimited {
		return r.begin(r.media, append(marshal(header), '\n'))
	}
	if r.media == typeProtobuf {
		target := format.Target{Spec: format.Spec{Name: format.ProtobufNoSR}, Columns: columns}
		schema, err := target.Schema()
		if err == nil {
			r.proto, err = target.NewEncoder()
		}
		if err != nil {
			return err
		}
		header["protoSchema"] = layOut(schema.Text)
	}
	if r.tagged() {
		header["schema"] = columns.String()
		header = object{"header": header}
	}
	first := append([]byte{'['}, marshal(header)...)
	if r.endsWithMessage() {
		first = append(first, ",\n"...)
	}
	return r.begin(r.media, first)
}

// layOut indents a Protobuf schema that has one declaration per line, and separates its parts.
func layOut(schema string) string {
	var b strings.Builder
	depth, previous := 0, ""
	for line := range strings.Lines(schema) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		first, _, _ := strings.Cut(line, " ")
		if line == "}" {
			depth--
		}
		if first == "message" && previous != "}" && previous != "message" || first == "import" && previous == "syntax" {
			b.WriteString("\n")
		}
		b.WriteString(strings.Repeat("  ", depth) + line + "\n")
		if previous = first; strings.HasSuffix(line, "{") {
			depth++
		}
	}
	return b.String()
}

// Row implements engine.Sink.
func (r *results) Row(values row.Row, tombstone bool) error {
	if tombstone && r.media != typeV1 {
		return nil
	}
	b := r.scratch[:0]
	if r.media != typeDelimited && !r.endsWithMessage() {
		b = append(b, ",\n"...)
	}
	switch r.media {
	case typeDelimited:
		b = append(display.AppendRow(b, values, r.query.Columns), '\n')
	case typeJSON:
		b = display.AppendRow(b, values, r.query.Columns)
	case typeV1:
		b = r.unsent.attach(appendTagged(b, values, r.query.Columns, tombstone))
	case typeProtobuf:
		message, err := r.proto.Append(nil, values)
		if err != nil {
			return err
		}
		b = append(base64.StdEncoding.AppendEncode(append(b, `{"row":{"protobufBytes":"`...), message), `"}}`...)
	}
	if r.endsWithMessage() {
		b = append(b, ",\n"...)
	}
	r.scratch = b
	return r.out.write(b)
}

func appendTagged(b []byte, values row.Row, columns []types.Column, tombstone bool) []byte {
	b = display.AppendRow(append(b, `{"row":{"columns":`...), values, columns)
	if tombstone {
		b = append(b, `,"tombstone":true`...)
	}
	return append(b, "}}"...)
}

// finish ends the response.
func (r *results) finish(end engine.End, err error) {
	var last []byte
	if err != nil {
		_, body := describeError(err)
		if last = marshal(body); r.tagged() && r.query != nil {
			last = marshal(object{"errorMessage": body})
		}
	}
	switch {
	case r.query == nil || r.media == typeDelimited:
		if last != nil {
			last = append(last, '\n')
		}
		r.out.close(last)
		return
	case r.endsWithMessage() && err == nil:
		last = r.unsent.attach(marshal(object{"finalMessage": [...]string{engine.Completed: "Query Completed", engine.Limited: "Limit Reached"}[end]}))
	case !r.endsWithMessage() && err != nil:
		last = append([]byte(",\n"), last...)
	}
	r.out.close(append(last, "]\n"...))
}

// lines writes the output of PRINT as text.
type lines struct{ *results }

func (l lines) Start(string) error     { return l.begin("text/plain; charset=utf-8", nil) }
func (l lines) Line(text string) error { return l.out.write([]byte(text + "\n")) }
