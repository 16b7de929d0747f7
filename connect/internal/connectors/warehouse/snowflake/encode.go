package snowflake

import (
	"encoding/base64"
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// encodeRow returns a row as one line of JSON.
func encodeRow(row *tabular.Row, binary string) ([]byte, error) {
	line := []byte{'{'}
	for i, value := range row.Values {
		if !row.Has(i) {
			continue
		}
		c := &row.Layout.Columns[i]
		if d, ok := value.(tabular.Document); ok && !fits(c.Type, d) {
			return nil, tabular.Invalid("column %s (%s): the value has another JSON type", c.Name, c.Type)
		}
		if len(line) > 1 {
			line = append(line, ',')
		}
		line = appendValue(append(sdk.AppendQuoted(line, c.Name), ':'), c, value, binary)
	}
	return append(line, '}', '\n'), nil
}

// fits reports whether a semi-structured type accepts a document.
func fits(columnType string, d tabular.Document) bool {
	return columnType == "VARIANT" || d[0] == '[' && strings.HasPrefix(columnType, "ARRAY") || d[0] == '{' && !strings.HasPrefix(columnType, "ARRAY")
}

func appendValue(to []byte, c *tabular.Column, value any, binary string) []byte {
	switch v := value.(type) {
	case bool:
		return strconv.AppendBool(to, v)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return sdk.AppendQuoted(to, strings.TrimPrefix(strconv.FormatFloat(v, 'g', -1, 64), "+"))
		}
		return strconv.AppendFloat(to, v, 'g', -1, 64)
	case sdk.Decimal:
		if v.Scale == 0 && v.Unscaled.IsInt64() {
			return v.Unscaled.Append(to, 10)
		}
		return sdk.AppendQuoted(to, v.String()) // a JSON number could pass through a double
	case string:
		return sdk.AppendQuoted(to, v)
	case []byte:
		if binary == "hex" {
			return sdk.AppendQuoted(to, hex.EncodeToString(v))
		}
		return sdk.AppendQuoted(to, base64.StdEncoding.EncodeToString(v))
	case time.Duration:
		return sdk.AppendQuoted(to, tabular.FormatTime(v))
	case time.Time:
		if c.Kind == tabular.Date {
			return sdk.AppendQuoted(to, v.Format(time.DateOnly))
		}
		return sdk.AppendQuoted(to, v.Format(time.RFC3339Nano))
	case tabular.Document:
		return append(to, v...)
	}
	return append(to, "null"...)
}

// metadataOptions selects the optional parts of RECORD_METADATA.
type metadataOptions struct{ all, topic, offset, createTime, pushTime bool }

// metadata returns the column RECORD_METADATA, with the names that Snowflake's connector uses.
func (o metadataOptions) metadata(r *sdk.Record, now time.Time) tabular.Field {
	m := map[string]any{}
	if o.topic {
		m["topic"] = r.Topic
	}
	if o.offset {
		m["partition"], m["offset"] = r.From.Partition, r.Offset
	}
	if o.createTime && r.Time.UnixMilli() >= 0 {
		m["CreateTime"] = r.Time.UnixMilli() // lookUp needs it for both types of timestamps
		if r.LogAppendTime {
			m["LogAppendTime"] = r.Time.UnixMilli()
		}
	}
	if o.pushTime {
		m["SnowflakeConnectorPushTime"] = now.UnixMilli()
	}
	if r.Key.Value != nil {
		m["key"] = printable(r.Key.Value)
	}
	if len(r.Headers) > 0 {
		headers := map[string]any{}
		for _, h := range r.Headers {
			text, err := sdk.Cast(h.Value, sdk.String)
			if err != nil {
				text = h.Value
			}
			headers[h.Name] = printable(text)
		}
		m["headers"] = headers
	}
	return tabular.Field{Name: metadataColumn, Data: sdk.Data{Schema: sdk.Optional(sdk.Map), Value: m}}
}

// printable returns a string that is not valid UTF-8 as bytes, which are encoded in base64.
func printable(value any) any {
	if text, ok := value.(string); ok && !utf8.ValidString(text) {
		return []byte(text)
	}
	return value
}
