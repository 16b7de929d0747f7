package http

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/reread"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
)

// responseBytesMax is the maximum size of a response, which is held in memory.
const responseBytesMax = 64 << 20

// Source returns the connector that polls an HTTP endpoint for records.
func Source() *sdk.Connector {
	pointed := func(value string) error { _, err := newPointer(value); return err }
	named := func(value string) error {
		all, err := pairs(value, ",", "=")
		for _, p := range all {
			if err == nil {
				_, err = newPointer(p.value)
			}
		}
		return err
	}
	return &sdk.Connector{
		Name: "http-source", Classes: []string{"com.github.castorm.kafka.connect.http.HttpSourceConnector"}, Kind: sdk.Source,
		About: "polls an HTTP endpoint for records, using a cursor",
		Config: append(authKeys(), []sdk.Key{
			{Name: "http.request.url", Need: true, Check: isAddress, Doc: "The URL to poll. ${offset.NAME} in the URL, parameters, headers and body is replaced with that part of the cursor."},
			{Name: "http.request.method", Default: "GET", OneOf: []string{"GET", "POST"}, Doc: "The HTTP request method."},
			{Name: "http.request.headers", Check: func(v string) error { _, err := parseHeaders(v, ","); return err }, Doc: "HTTP headers, in the form Name: value, Name: value."},
			{Name: "http.request.params", Check: func(v string) error { _, err := pairs(v, "&", "="); return err }, Doc: "Query parameters, in the form name=value&name=value. Parameters with an empty value are omitted."},
			{Name: "http.request.body", Doc: "The HTTP request body."},
			{Name: "http.offset.initial", Check: func(v string) error { _, err := pairs(v, ",", "="); return err }, Doc: "The cursor for the first request, in the form name=value,name=value."},
			{Name: "http.response.list.pointer", Default: "/", Check: pointed, Doc: "A JSON pointer to the list of records in the response, such as /data/items."},
			{Name: "http.response.record.pointer", Default: "/", Check: pointed, Doc: "A JSON pointer to the part of each record that becomes the value."},
			{Name: "http.response.record.key.pointer", Check: pointed, Doc: "A JSON pointer to the part of each record that becomes the key. By default records have no key."},
			{Name: "http.response.record.offset.pointer", Check: named, Doc: "The parts of each record that form the next cursor, such as id=/id. Use this for endpoints that return the records newer than a given record."},
			{Name: "http.response.next.pointer", Check: func(v string) error {
				if v == linkHeader {
					return nil
				}
				return pointed(v)
			}, Doc: "A JSON pointer to the next page's cursor or URL in the response. The cursor is available as ${offset.next}. Set this to Link to use the Link header."},
			{Name: verifyKey, Type: sdk.Bool, Doc: "Whether each poll verifies that the server still has the last record, in order to notice a restore. This may repeat the request that returned the record. The default is true for GET and false for POST."},
			reread.Key(""),
			{Name: "kafka.topic", Need: true, Doc: "The topic to write to."},
			{Name: "http.timer.interval.millis", Type: sdk.Long, Default: "60000", Min: 1, Max: 1 << 40, Doc: "The time to wait after the last page before polling again, in milliseconds."},
			{Name: "http.timeout", Type: sdk.Number, Default: "30", Min: 1, Max: 3600, Doc: "The maximum time to wait for a response, in seconds."},
		}...),
		Check: func(_ context.Context, c *sdk.Config) []sdk.Problem {
			if c.Text("http.response.record.offset.pointer") != "" && c.Text("http.response.next.pointer") != "" {
				return []sdk.Problem{{Key: "http.response.next.pointer", Text: "set either http.response.record.offset.pointer or http.response.next.pointer, not both"}}
			}
			for _, key := range []string{"http.request.url", "http.request.params", "http.request.headers", "http.request.body"} {
				for _, m := range cursorReference.FindAllStringSubmatch(c.Text(key), -1) {
					if name, _, more := strings.Cut(m[1], "?"); more {
						return []sdk.Problem{{Key: key, Text: fmt.Sprintf("%s is a FreeMarker expression, but only plain names are supported: use ${offset.%s}", m[0], name)}}
					}
				}
			}
			return checkAuth(c)
		},
		OpenSource: func(_ context.Context, t *sdk.Task) (sdk.SourceTask, error) { return newSource(t) },
	}
}

// linkHeader is the pointer value that selects the RFC 8288 Link header with rel="next".
const linkHeader = "Link"

const (
	// nextName is the name of the cursor for paginated responses.
	nextName = "next"
	// seenName is the offset field that counts the records already stored for this cursor or page.
	seenName = "#seen"
)

type source struct {
	*caller
	evidence
	items, record, key, next pointer
	paged                    bool   // the cursor is in the response
	link                     bool   // the cursor is in the Link header
	address                  bool   // the cursor is the next page's URL
	sendsCursor              bool   // the request depends on the cursor
	cursorFields             []pair // the parts of a record that form the cursor
	cursor                   map[string]any
	seen                     int64
	wait                     bool // wait before the next request
	paging                   bool // the last request succeeded, and the next page follows immediately
	listSeen                 bool // a response had the list, or its absence has been logged
	gotRecords               bool // the last response had new records
}

// partition returns the only source partition. It omits the URL, which may contain a secret.
func partition() map[string]any { return map[string]any{"http": "cursor"} }

func newSource(t *sdk.Task) (*source, error) {
	s := &source{caller: newCaller(t, "http.request.url", httpclient.FollowReads)}
	next := t.Config.Text("http.response.next.pointer")
	s.paged, s.link, s.address = next != "", next == linkHeader, true
	if s.link {
		next = ""
	}
	for _, name := range []string{"http.request.url", "http.request.params", "http.request.headers", "http.request.body"} {
		if strings.Contains(t.Config.Text(name), "${offset."+nextName+"}") {
			s.address = false
		}
		s.sendsCursor = s.sendsCursor || s.paged || cursorReference.MatchString(t.Config.Text(name))
	}
	var err error
	for _, one := range []struct {
		text string
		to   *pointer
	}{
		{t.Config.Text("http.response.list.pointer"), &s.items}, {t.Config.Text("http.response.record.pointer"), &s.record},
		{t.Config.Text("http.response.record.key.pointer"), &s.key}, {next, &s.next},
	} {
		if *one.to, err = newPointer(one.text); err != nil {
			return nil, err
		}
	}
	if s.cursorFields, err = pairs(t.Config.Text("http.response.record.offset.pointer"), ",", "="); err != nil {
		return nil, err
	}
	s.load(t)
	return s, s.seek(t.Offset(partition()))
}

// seek moves to the cursor of an offset, or to the initial cursor if offset is nil.
func (s *source) seek(offset map[string]any) error {
	s.seen, _ = offset[seenName].(int64)
	if offset != nil {
		s.cursor = maps.Clone(offset)
		delete(s.cursor, seenName)
		delete(s.cursor, serialName)
		return nil
	}
	s.cursor = map[string]any{}
	first, err := pairs(s.Config.Text("http.offset.initial"), ",", "=")
	for _, p := range first {
		s.cursor[p.name] = p.value
	}
	return err
}

// Poll reads one page.
func (s *source) Poll(ctx context.Context) ([]sdk.Record, error) {
	if s.wait && !s.Sleep(ctx, s.Config.Millis("http.timer.interval.millis")) {
		return nil, nil
	}
	paging := s.paging
	var again bool
	s.wait, s.paging = false, false // the worker applies its own backoff after an error
	request := maps.Clone(s.cursor)
	p, err := s.fetch(ctx, request)
	if err == nil && !paging {
		again, err = s.verify(ctx, p.items)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, nil
	case err != nil:
		return nil, err
	case again:
		return []sdk.Record{{SourcePartition: partition()}}, s.seek(nil)
	}
	records, err := s.records(p.items)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.requested.Redacted(), err)
	}
	if len(records) > 0 {
		s.remember(request, p.items)
	}
	s.paging, err = s.nextPage(p.requested, p.response, p.whole, records)
	s.wait, s.gotRecords = !s.paging, len(records) > 0
	return records, err
}

// page is a parsed response.
type page struct {
	response
	requested *url.URL
	whole     any
	items     []any
}

// fetch sends the request for a cursor.
func (s *source) fetch(ctx context.Context, cursor map[string]any) (page, error) {
	req, err := s.request(ctx, cursor)
	if err != nil {
		return page{}, err
	}
	a, pause, err := s.call(ctx, req, responseBytesMax+1)
	if err != nil {
		s.Sleep(ctx, pause)
		return page{}, err
	}
	if len(a.body) > responseBytesMax {
		return page{}, fmt.Errorf("the response from %s exceeds %d MB: request smaller pages", req.URL.Redacted(), responseBytesMax>>20)
	}
	whole, err := parseBody(a)
	if err != nil {
		return page{}, fmt.Errorf("%s: %w", req.URL.Redacted(), err)
	}
	return page{a, req.URL, whole, s.itemsOf(whole)}, nil
}

// AtEnd reports whether the last response was the last page. If the cursor comes from the records,
// only a response without new records is the last.
func (s *source) AtEnd(context.Context) (bool, error) {
	return s.wait && (len(s.cursorFields) == 0 || !s.gotRecords), nil
}

// itemsOf returns the list of a response.
func (s *source) itemsOf(whole any) []any {
	found, ok := s.items.of(whole)
	if s.listSeen = s.listSeen || ok; !s.listSeen && whole != nil {
		s.listSeen = true
		s.Logger.Warn("the response has no value at http.response.list.pointer; check the property if records are missing", "pointer", s.Config.Text("http.response.list.pointer"))
	}
	if !ok || found == nil {
		return nil // a response without records may omit the list
	}
	list, ok := found.([]any)
	if !ok {
		list = []any{found}
	}
	return list
}

// records returns the new records in the list of a response.
func (s *source) records(list []any) (out []sdk.Record, err error) {
	if len(s.cursorFields) > 0 {
		return s.recordsAfterCursor(list)
	}
	for i, item := range list {
		if s.paged && int64(i) < s.seen { // this part of the page has already been read
			continue
		}
		r, err := s.newRecord(item)
		if err != nil {
			return nil, err
		}
		if s.paged {
			s.seen = int64(i) + 1
			r.SourcePartition, r.SourceOffset = partition(), s.offset()
		}
		out = append(out, r)
	}
	return out, nil
}

// recordsAfterCursor returns the new records of a list whose items carry the cursor. Some endpoints
// return only items newer than the cursor, some include the cursor's own item, and some return all
// items.
func (s *source) recordsAfterCursor(list []any) (out []sdk.Record, err error) {
	marks, from, at := make([]map[string]any, len(list)), 0, sdk.PartitionKey(s.cursor)
	for i, item := range list {
		if marks[i], err = s.cursorAfter(item); err != nil {
			return nil, err
		}
	}
	if s.seen > 0 {
		same := func(m map[string]any) bool { return sdk.PartitionKey(m) == at }
		if from = slices.IndexFunc(marks, same); from < 0 {
			from = 0
		}
		for n := int64(0); n < s.seen && from < len(marks) && same(marks[from]); n++ {
			from++
		}
	}
	for i := from; i < len(list); i++ {
		r, err := s.newRecord(list[i])
		if err != nil {
			return nil, err
		}
		if sdk.PartitionKey(marks[i]) != at {
			s.cursor, s.seen, at = marks[i], 0, sdk.PartitionKey(marks[i])
		}
		s.seen++
		r.SourcePartition, r.SourceOffset = partition(), s.offset()
		out = append(out, r)
	}
	return out, nil
}

// newRecord converts an item to a record.
func (s *source) newRecord(item any) (sdk.Record, error) {
	r := sdk.Record{Topic: s.Config.Text("kafka.topic"), Partition: -1}
	var ok bool
	if r.Value.Value, ok = s.record.of(item); !ok {
		return r, fmt.Errorf("a record has no value at %s", s.Config.Text("http.response.record.pointer"))
	}
	if s.key != nil {
		r.Key.Value, _ = s.key.of(item) // if the item has no such part, the record has no key
	}
	return r, nil
}

func (s *source) offset() map[string]any {
	out := maps.Clone(s.cursor)
	out[seenName] = s.seen
	return out
}

// cursorAfter returns the cursor that follows an item.
func (s *source) cursorAfter(item any) (map[string]any, error) {
	out := maps.Clone(s.cursor)
	for _, m := range s.cursorFields {
		p, err := newPointer(m.value)
		if err != nil {
			return nil, err
		}
		value, ok := p.of(item)
		if !ok || value == nil {
			return nil, fmt.Errorf("a record has no value at %s, which http.response.record.offset.pointer requires", m.value)
		}
		text, err := sdk.Cast(value, sdk.String)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.value, err)
		}
		out[m.name] = text
	}
	return out, nil
}

// nextPage advances to the next page, if there is one.
func (s *source) nextPage(from *url.URL, a response, whole any, records []sdk.Record) (more bool, err error) {
	if !s.paged {
		return false, nil
	}
	var next string
	if s.link {
		next = nextLink(a.header)
	} else if value, ok := s.next.of(whole); ok && value != nil && value != false {
		text, err := sdk.Cast(value, sdk.String)
		if err != nil {
			return false, fmt.Errorf("invalid cursor for the next page: %w", err)
		}
		next = text.(string)
	}
	if next == "" {
		return false, nil
	}
	if s.address {
		u, err := a.url.Parse(next)
		if err != nil {
			return false, fmt.Errorf("invalid URL for the next page: %w", err)
		}
		if !httpclient.SameServer(from, u) { // another server would receive the credentials
			return false, fmt.Errorf("the next page is on another server: %s://%s", u.Scheme, u.Host)
		}
		next = u.String()
	}
	if next == s.cursor[nextName] {
		return false, nil
	}
	s.cursor[nextName], s.seen = next, 0
	if len(records) > 0 {
		records[len(records)-1].SourceOffset = s.offset()
	}
	return true, nil
}

// Commit does nothing, because the cursor is the only state.
func (s *source) Commit(context.Context, map[string]map[string]any) error { return nil }

func (s *source) Close() error { s.client.CloseIdleConnections(); return nil }
