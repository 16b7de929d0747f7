package transform

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/java/regex"
)

// openDropHeaders implements the DropHeaders transform.
func openDropHeaders(c *sdk.Config, _ part) (step, error) {
	names := c.List("headers")
	return func(r *sdk.Record) (bool, error) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h sdk.Header) bool { return slices.Contains(names, h.Name) })
		return true, nil
	}, nil
}

// openInsertHeader implements the InsertHeader transform.
func openInsertHeader(c *sdk.Config, _ part) (step, error) {
	h := sdk.Header{Name: c.Text("header"), Data: sdk.Data{Schema: sdk.Required(sdk.String), Value: c.Text("value.literal")}}
	return func(r *sdk.Record) (bool, error) {
		r.Headers = append(slices.Clip(r.Headers), h)
		return true, nil
	}, nil
}

// openHeaderFrom implements the HeaderFrom transform.
func openHeaderFrom(c *sdk.Config, of part) (step, error) {
	fields, headers, replace := c.List("fields"), c.List("headers"), c.Bool(replaceKey)
	if len(fields) != len(headers) {
		return nil, errors.New("fields and headers must have the same number of entries")
	}
	var drop step
	if c.Lower("operation") == "move" {
		without, _ := sdk.NewConfig(nil, map[string]string{"exclude": strings.Join(fields, ",")})
		var err error
		if drop, err = openReplaceField(without, of); err != nil {
			return nil, err
		}
	}
	return func(r *sdk.Record) (bool, error) {
		d := *of(r)
		r.Headers = slices.Clip(r.Headers)
		for i, name := range fields {
			inner, ok := fieldOrDefault(d, name, replace)
			if !ok {
				return false, fmt.Errorf("the field %s does not exist", name)
			}
			r.Headers = append(r.Headers, sdk.Header{Name: headers[i], Data: inner})
		}
		if drop != nil {
			return drop(r)
		}
		return true, nil
	}, nil
}

// openRegexRouter implements the RegexRouter transform.
func openRegexRouter(c *sdk.Config, _ part) (step, error) {
	pattern, err := regex.CompileWhole(c.Text("regex"))
	to := c.Text("replacement")
	return func(r *sdk.Record) (bool, error) {
		topic, _, err := pattern.Rename(r.Topic, to)
		if err != nil {
			return false, err
		}
		r.Topic = topic
		return true, nil
	}, err
}

// openTimestampRouter implements the TimestampRouter transform.
func openTimestampRouter(c *sdk.Config, _ part) (step, error) {
	pattern, err := sdk.ParseTimePattern(c.Text("timestamp.format"))
	format := c.Text("topic.format")
	return func(r *sdk.Record) (bool, error) {
		if r.Time.IsZero() {
			return false, errors.New("the record has no timestamp")
		}
		r.Topic = strings.NewReplacer("${topic}", r.Topic, "${timestamp}", pattern.Format(r.Time.UTC())).Replace(format)
		return true, nil
	}, err
}

// openSetSchemaMetadata implements the SetSchemaMetadata transform.
func openSetSchemaMetadata(c *sdk.Config, of part) (step, error) {
	known := map[*sdk.Schema]*sdk.Schema{}
	return func(r *sdk.Record) (bool, error) {
		d := of(r)
		if d.Schema == nil {
			if d.Value == nil {
				return true, nil
			}
			return false, errors.New("cannot set schema metadata: the record has no schema")
		}
		s := known[d.Schema]
		if s == nil {
			changed := *d.Schema
			s = &changed
			if c.Given("schema.name") {
				s.Name = c.Text("schema.name")
			}
			if c.Given("schema.version") {
				s.Version = int32(c.Number("schema.version"))
			}
			if len(known) >= layoutsMax {
				clear(known)
			}
			known[d.Schema] = s
		}
		d.Schema = s
		if v, ok := d.Value.(*sdk.Struct); ok {
			d.Value = &sdk.Struct{Schema: s, Values: v.Values}
		}
		return true, nil
	}, nil
}

// times converts between representations of a time.
type times struct {
	target  string
	pattern *sdk.TimePattern
	unit    time.Duration
}

func (t *times) schema(old *sdk.Schema) *sdk.Schema {
	var s *sdk.Schema
	switch t.target {
	case "string":
		s = sdk.Required(sdk.String)
	case "unix":
		s = sdk.Required(sdk.Int64)
	case "date":
		s = sdk.DateSchema()
	case "time":
		s = sdk.TimeSchema()
	default:
		s = sdk.TimestampSchema()
	}
	if old.Optional {
		s = s.AsOptional()
	}
	return s
}

func (t *times) value(value any) (any, error) {
	var at time.Time
	switch v := value.(type) {
	case nil:
		return nil, nil
	case time.Time:
		at = v.UTC()
	case string:
		if t.pattern == nil {
			return nil, errors.New("parsing a string requires the format property")
		}
		var err error
		if at, err = t.pattern.Parse(v); err != nil {
			return nil, err
		}
	default:
		n, err := sdk.Cast(v, sdk.Int64)
		if err != nil {
			return nil, err
		}
		units := n.(int64)
		if perSecond := int64(time.Second / t.unit); perSecond > 0 {
			at = time.Unix(units/perSecond, units%perSecond*int64(t.unit)).UTC()
		}
	}
	switch t.target {
	case "string":
		return t.pattern.Format(at), nil
	case "unix":
		return at.Unix()*int64(time.Second/t.unit) + int64(at.Nanosecond())/int64(t.unit), nil
	case "date":
		return time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, time.UTC), nil
	case "time":
		return time.Date(1970, 1, 1, at.Hour(), at.Minute(), at.Second(), at.Nanosecond()/1e6*1e6, time.UTC), nil
	}
	return at, nil
}

// openTimestampConverter implements the TimestampConverter transform.
func openTimestampConverter(c *sdk.Config, of part) (step, error) {
	t := &times{target: c.Lower("target.type")}
	t.unit = map[string]time.Duration{"seconds": time.Second, "milliseconds": time.Millisecond, "microseconds": time.Microsecond, "nanoseconds": 1}[c.Lower("unix.precision")]
	if c.Text("format") != "" {
		var err error
		if t.pattern, err = sdk.ParseTimePattern(c.Text("format")); err != nil {
			return nil, err
		}
	} else if t.target == "string" {
		return nil, errors.New("target.type=string requires the format property")
	}
	name := c.Text("field")
	made := newLayouts(func(s *sdk.Schema) (*layout, error) {
		l := &layout{schema: withoutFields(s)}
		for i, f := range s.Fields {
			if f.Name == name {
				f.Schema = t.schema(f.Schema)
			}
			l.schema.Fields, l.from = append(l.schema.Fields, f), append(l.from, i)
		}
		return l, nil
	})
	return func(r *sdk.Record) (_ bool, err error) {
		d := of(r)
		if name == "" {
			if d.Value, err = t.value(d.Value); d.Schema != nil {
				d.Schema = t.schema(d.Schema)
			}
			return true, err
		}
		switch v := d.Value.(type) {
		case nil:
		case map[string]any:
			m := clone(v)
			m[name], err = t.value(m[name])
			d.Value = m
		case *sdk.Struct:
			l, failed := made.of(v.Schema)
			if failed != nil {
				return false, failed
			}
			out := l.apply(v)
			if i := v.Schema.Field(name); i >= 0 {
				out.Values[i], err = t.value(v.Values[i])
			}
			d.Schema, d.Value = l.schema, out
		default:
			err = typeError("structs", d.Value)
		}
		return true, err
	}, nil
}
