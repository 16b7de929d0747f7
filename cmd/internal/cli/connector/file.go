package connector

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/secprops"
)

// connectorFile is a file that contains either a connector configuration or worker properties.
type connectorFile struct {
	config map[string]string     // nil if the file has worker properties
	worker []properties.Property // the worker properties
	state  string                // initial_state in upper case, or ""
}

// readConnectorFile reads a JSON or properties file. The default name of a connector is the name of
// its file.
func readConnectorFile(name string) (f connectorFile, err error) {
	raw, err := os.ReadFile(name)
	if err != nil {
		return f, fmt.Errorf("read the configuration: %w", err)
	}
	text, err := textfile.DecodeLenient(raw)
	if err != nil {
		return f, fmt.Errorf("%s: %w", name, err)
	}
	if strings.HasPrefix(strings.TrimSpace(text), "```") {
		return f, fmt.Errorf("%s is in a Markdown code fence: remove the lines that start with ```", name)
	}
	if start := strings.TrimSpace(text); strings.HasPrefix(start, "{") || strings.HasPrefix(start, "[") || strings.HasPrefix(start, "//") || strings.HasPrefix(start, "/*") {
		f, err = connectorJSON(name, raw)
	} else {
		f, err = connectorProperties(name, raw)
	}
	if err == nil && f.config != nil && f.config["name"] == "" {
		f.config["name"] = strings.TrimSuffix(filepath.Base(name), filepath.Ext(name))
	}
	return f, err
}

func connectorProperties(name string, raw []byte) (connectorFile, error) {
	given, err := secprops.Parse(name, bytes.NewReader(raw))
	if err != nil {
		return connectorFile{}, err
	}
	config := map[string]string{}
	for _, p := range given {
		config[p.Name] = p.Value
	}
	if config["connector.class"] == "" {
		return connectorFile{worker: given}, nil
	}
	return connectorFile{config: config}, nil
}

// connectorJSON parses either {"name":…,"config":{…}} or a bare configuration object.
func connectorJSON(name string, raw []byte) (f connectorFile, err error) {
	text, err := textfile.Decode(raw)
	if err != nil {
		return f, fmt.Errorf("%s: %w", name, err)
	}
	all, err := jsonObject(name, text)
	if err != nil {
		return f, err
	}
	f.config = map[string]string{}
	if inner, ok := all["config"].(map[string]any); ok {
		for _, key := range slices.Sorted(maps.Keys(all)) {
			// Responses from a worker also have tasks, type and status. By convention, keys that
			// start with _ or // are comments.
			if !slices.Contains([]string{"name", "config", "initial_state", "tasks", "type", "status"}, key) && strings.Contains(key, ".") && !strings.ContainsAny(key[:1], "_/#") {
				return f, fmt.Errorf(`%s: %s is outside "config" and has no effect: move it inside`, name, key)
			}
		}
		if own, ok := all["name"].(string); ok {
			f.config["name"] = own
		}
		state, _ := all["initial_state"].(string)
		all, f.state = inner, strings.ToUpper(strings.TrimSpace(state))
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		switch v := all[key].(type) {
		case nil:
		case string, bool, json.Number:
			f.config[key] = fmt.Sprint(v)
		case []any:
			return f, fmt.Errorf(`%s: the value of %s is an array: write a list as one comma-separated string, such as "a,b"`, name, key)
		default:
			return f, fmt.Errorf(`%s: the value of %s is an object: write each key in full, such as "%s.name": "value"`, name, key, key)
		}
	}
	return f, nil
}

// jsonObject parses a file that contains one JSON object. Errors include the line number.
func jsonObject(name, text string) (map[string]any, error) {
	errorAt := func(at int, format string, args ...any) error {
		return fmt.Errorf("%s:%d: %s", name, strings.Count(text[:at], "\n")+1, fmt.Sprintf(format, args...))
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var value any
	var syntax *json.SyntaxError
	switch err := d.Decode(&value); {
	case errors.As(err, &syntax):
		end := min(int(syntax.Offset), len(text))
		_, size := utf8.DecodeLastRuneInString(text[:end])
		at := end - size
		return nil, errorAt(at, "invalid JSON: %s", jsonHint(text[:at], text[at:], err))
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("%s: unexpected end of JSON: is a brace or a quote missing?", name)
	case err != nil:
		return nil, fmt.Errorf("%s is not valid JSON: %w", name, err)
	}
	object, ok := value.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("%s contains an array: put each connector in a separate file", name)
	}
	// A second connector, or keys after a premature closing brace, would otherwise be ignored.
	if rest := strings.TrimLeft(text[d.InputOffset():], ", \t\r\n"); strings.HasPrefix(rest, "{") || strings.HasPrefix(rest, `"`) {
		return nil, errorAt(len(text)-len(rest), "unexpected text after the closing brace: a file must contain exactly one connector")
	}
	return object, nil
}

// jsonHint explains common mistakes in handwritten JSON. The decoder stopped between before and
// rest.
func jsonHint(before, rest string, err error) string {
	r, _ := utf8.DecodeRuneInString(rest)
	switch {
	case strings.HasSuffix(before, `\`):
		return `a backslash must be escaped, as in "public\\.orders"`
	case r == '/' || r == '#':
		return "JSON does not allow comments"
	case (r == '}' || r == ']') && strings.HasSuffix(strings.TrimSpace(before), ","):
		return "remove the comma after the last value"
	case strings.ContainsRune("'‘’“”„", r):
		return `strings must be enclosed in straight double quotes (")`
	case r == '\u00a0':
		return "replace the non-breaking space, which was probably copied from a web page, with a regular space"
	case r == '"' && strings.Contains(err.Error(), "after object key:value pair"):
		return "a comma is missing before this key"
	}
	return err.Error()
}
