package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/plant"
)

// configurePlant makes c build a guest that has the named bug. That is the combined guest of all
// plants, unless the bug needs a separate guest. It returns the selections of the combined guest.
func configurePlant(c *engine.Config, name string, out io.Writer) (selections map[string]string, err error) {
	p, err := plant.Find(name)
	if err != nil {
		return nil, err
	}
	combined := plant.Combine(c.Dir)
	if combined.Omitted[name] == nil {
		c.Replace, c.Tags = combined.Files, []string{"explore"}
		return combined.Selections, nil
	}
	c.Replace, err = p.Files(c.Dir)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "plant %s needs a separate guest: %v\n", name, combined.Omitted[name])
	c.Tags = append(c.Tags, p.Tags()...)
	return nil, nil
}

// withPlant returns the options for the runs of a planted bug.
func (o *options) withPlant(name string) *options {
	own := *o
	own.out, own.plant = filepath.Join(o.out, "plants", name), name
	own.blind = o.blind && name != plant.None
	return &own
}

// optionsWithout returns guest options without those that a plant adds.
func optionsWithout(p plant.Plant, options string) string {
	return strings.TrimSpace(strings.Replace(options, p.Options(""), "", 1))
}

// runnerOf returns a runner for the bug that o names. It shares the combined guest of r if it can.
func (r *runner) runnerOf(ctx context.Context, o *options, out io.Writer) (*runner, error) {
	if r.selections[o.plant] == "" {
		return newRunner(ctx, o, r.guest.Engine.String(), out)
	}
	shared, err := withGuest(o, r.guest)
	if err != nil {
		return nil, err
	}
	shared.selections = r.selections
	return shared, nil
}
