package api

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/console/internal/layout"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/base/timeout"
)

// windowLookupTimeout is how long a search waits for the SQL catalog.
const windowLookupTimeout = 3 * time.Second

// messageTypes returns the Protobuf message types that a user can select as formats.
func messageTypes(r *request) (any, error) {
	if _, _, err := r.findTopic(); err != nil {
		return nil, err
	}
	if len(r.masks()) > 0 {
		return []string{}, nil
	}
	return orEmpty(r.api.Layouts.Messages()), nil
}

// formats returns the formats of the request's topic. The parameters keyFormat, valueFormat and
// window override the configuration.
func (r *request) formats() (records.Formats, error) {
	params, topic := r.URL.Query(), r.api.Layouts.Of(r.PathValue("topic"))
	if text := params.Get("window"); text != "" {
		window, err := layout.ParseWindow(text)
		if err != nil {
			return records.Formats{}, badRequest(err.Error())
		}
		topic.Window = window
	}
	topic.Declared = sync.OnceValue(r.declaredWindow)
	key, keyErr := r.partFormat(params.Get("keyFormat"), &topic.Key)
	value, valueErr := r.partFormat(params.Get("valueFormat"), &topic.Value)
	return records.Formats{Key: key, Value: value, Layout: topic}, cmp.Or(keyErr, valueErr)
}

// partFormat parses the format of keys or values. For protobuf:NAME, it sets message instead.
func (r *request) partFormat(text string, message *layout.Message) (format records.Format, err error) {
	name, isMessage := strings.CutPrefix(text, "protobuf:")
	switch {
	case !isMessage:
		format, err = records.ParseFormat(text)
	case len(r.masks()) > 0: // another type would show a masked field under another name
		return "", httpError{http.StatusForbidden, "this topic has masked fields, so only moldau.console.formats can set its message type"}
	default:
		*message, err = r.api.Layouts.Message(name)
	}
	if err != nil {
		return "", badRequest(err.Error())
	}
	return format, nil
}

// declaredWindow returns the window that SQL declares for the request's topic. The window is unknown
// if no SQL server responds, or if two sources disagree. The page then offers to select one.
func (r *request) declaredWindow() (found layout.Window) {
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, windowLookupTimeout)
	defer cancel()
	lookup := request{Request: r.WithContext(ctx), cluster: r.cluster, api: r.api}
	body, err := lookup.callSQL(http.MethodGet, "/moldau/catalog", nil)
	if err != nil {
		return layout.Window{}
	}
	defer body.Close()
	var catalog struct{ Sources []windowedSource }
	if json.NewDecoder(body).Decode(&catalog) != nil {
		return layout.Window{}
	}
	for _, source := range catalog.Sources {
		if source.Topic != r.PathValue("topic") || source.Window == nil {
			continue
		}
		if found.Kind != "" && found != source.layout() {
			return layout.Window{}
		}
		found = source.layout()
	}
	return found
}

// windowedSource is the part of a SQL stream or table that describes its keys.
type windowedSource struct {
	Topic  string
	Window *struct {
		Type, KeyFormat string
		SizeMs          int64
	}
	Columns []struct {
		Type string
		Key  bool
	}
}

func (s windowedSource) layout() layout.Window {
	w := layout.Window{Kind: layout.Time, SizeMs: s.Window.SizeMs}
	if s.Window.Type == "SESSION" {
		w.Kind = layout.Session
	}
	for _, column := range s.Columns {
		if column.Key && s.Window.KeyFormat == "KAFKA" {
			w.KeyFormat = map[string]string{"INTEGER": "int", "BIGINT": "int", "DOUBLE": "float", "BYTES": "base64"}[column.Type]
		}
	}
	return w
}
