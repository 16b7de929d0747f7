package convert

import (
	"bytes"
	"context"

	"github.com/moldau/moldau/connect/sdk"
)

// AsText returns a converter for an [sdk.JSONPrinter]. If c reads JSON without schemas, the result reads an object as
// the string that the sink would write for it.
func AsText(c Converter) Converter {
	j, isJSON := c.(*jsonConverter)
	if !isJSON || j.schemas || j.fixed != nil {
		return c
	}
	return &reprintConverter{Converter: c}
}

type reprintConverter struct {
	Converter
	printer sdk.Reprinter
}

func (c *reprintConverter) Read(ctx context.Context, topic string, b []byte) (sdk.Data, error) {
	text, ok := c.printer.Reprint(b)
	if !ok || bytes.Contains(text, []byte(`"op":"t"`)) { // the worker must recognize a truncate event
		return c.Converter.Read(ctx, topic, b)
	}
	return sdk.Data{Value: string(text)}, nil
}
