package clikit

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/moldau/moldau/internal/base/units"
)

// durationFlag extends a flag of pflag, which knows no days or weeks.
type durationFlag struct{ pflag.Value }

func (f durationFlag) Set(text string) error {
	d, err := units.Duration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// acceptUnits gives the duration flags of a command and its descendants the units that properties accept.
func acceptUnits(c *cobra.Command) {
	extend := func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.Value = durationFlag{f.Value}
		}
	}
	c.Flags().VisitAll(extend)
	c.PersistentFlags().VisitAll(extend)
	for _, sub := range c.Commands() {
		acceptUnits(sub)
	}
}
