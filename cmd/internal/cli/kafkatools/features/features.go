// Package features implements kafka-features, which describes and changes feature levels.
package features

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-features.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-features", Class: "org.apache.kafka.tools.FeatureCommand", Summary: "Describe and change the feature levels of a cluster.", Run: run}
}

func parser() options.Parser {
	dryRun := options.Flag("dry-run", "validate the change without applying it")
	unsafe := options.Flag("unsafe", "apply the change even if it destroys metadata")
	levels := []options.Option{
		options.String("release-version", "VERSION", "set all features to the defaults of a release such as 4.0"),
		options.String("metadata", "VERSION", "set metadata.version; deprecated"),
		options.String("feature", "NAME=LEVEL", "set one feature").Repeated(), dryRun,
	}
	return options.Parser{
		Argparse:  true,
		Options:   []options.Option{tool.BootstrapServer(), tool.BootstrapController(), tool.CommandConfig()},
		Exclusive: []options.Group{{Names: []string{"bootstrap-server", "bootstrap-controller"}}},
		Commands: append([]options.Parser{
			{Name: "describe", Summary: "Print the supported and the finalized levels.", Options: []options.Option{options.Int("node-id", "ID", "node to query")}},
			{Name: "upgrade", Summary: "Raise feature levels.", Options: levels},
			{Name: "downgrade", Summary: "Lower feature levels.", Options: append(slices.Clone(levels), unsafe)},
			{Name: "disable", Summary: "Lower feature levels to 0.", Options: []options.Option{options.String("feature", "NAME", "feature to disable").Repeated(), dryRun, unsafe}},
		}, OfflineCommands("", "")...),
	}
}

func run(c *tool.Call) error {
	const usage = "Command line error: %v. Type --help for help."
	err := c.Parse(parser())
	switch {
	case errors.As(err, new(*options.Error)):
		return tool.Failf(usage, err)
	case err != nil:
		return err
	case c.Command == "version-mapping":
		return PrintVersionMapping(c)
	case c.Command == "feature-dependencies":
		return PrintDependencies(c)
	case !c.Has("bootstrap-server", "bootstrap-controller"):
		return tool.Failf(usage, "You must specify either --bootstrap-controller or --bootstrap-server.")
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	if c.Command == "describe" {
		return describe(c, client)
	}
	levels, err := requested(c)
	if err != nil {
		return err
	}
	return update(c, client, levels)
}

func describe(c *tool.Call, client *adminclient.Client) error {
	to := adminclient.Any()
	if id := c.Int("node-id"); id < 0 {
		return tool.Failf("Invalid node id %d: must be non-negative.", id)
	} else if c.Has("node-id") {
		to = adminclient.To(id)
	}
	resp, err := adminclient.Do[*kmsg.ApiVersionsResponse](client, to, adminclient.VersionsRequest())
	if err != nil {
		return err
	}
	epoch, finalized := "-", map[string]int16{}
	if resp.FinalizedFeaturesEpoch >= 0 {
		epoch = fmt.Sprint(resp.FinalizedFeaturesEpoch)
	}
	for _, f := range resp.FinalizedFeatures {
		finalized[f.Name] = f.MaxVersionLevel
	}
	slices.SortFunc(resp.SupportedFeatures, func(a, b kmsg.ApiVersionsResponseSupportedFeature) int { return cmp.Compare(a.Name, b.Name) })
	for _, f := range resp.SupportedFeatures {
		c.Printf("Feature: %-40s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  FinalizedVersionLevel: %-15s  Epoch: %s\n",
			f.Name, levelName(f.Name, f.MinVersion), levelName(f.Name, f.MaxVersion), levelName(f.Name, finalized[f.Name]), epoch)
	}
	return nil
}

// requested returns the levels that the options select.
func requested(c *tool.Call) (levels map[string]int16, err error) {
	levels = map[string]int16{}
	if c.Has("release-version") && c.Has("metadata", "feature") {
		return nil, tool.Failf("Can not specify `release-version` with other feature flags.")
	}
	if c.Has("metadata") {
		c.Println(" `metadata` flag is deprecated and may be removed in a future release.")
	}
	if c.Has("release-version", "metadata") {
		if levels[metadataVersion], err = ParseRelease(c.String("release-version") + c.String("metadata")); err != nil {
			return nil, err
		}
	}
	for _, f := range knownFeatures {
		if level := f.defaultAt(levels[metadataVersion]); c.Has("release-version") && (level > 0 || c.Command != "upgrade") {
			levels[f.name] = level
		}
	}
	for _, text := range c.Strings("feature") {
		name, level := text, int16(0)
		if c.Command != "disable" {
			name, level, err = parseLevel(text)
		}
		switch _, twice := levels[name]; {
		case err != nil:
			return nil, err
		case level == 0 && c.Command == "upgrade":
			return nil, tool.Failf("The upgradeType flag should be set to SAFE_DOWNGRADE or UNSAFE_DOWNGRADE when the provided maxVersionLevel:0 is < 1.")
		case level < 0:
			return nil, tool.Failf("Cannot specify a negative version level.")
		case twice:
			return nil, tool.Failf("Feature %s was specified more than once.", name)
		}
		levels[name] = level
	}
	if len(levels) == 0 {
		return nil, tool.Failf("You must specify at least one feature to %s", c.Command)
	}
	return levels, nil
}

// The types of a feature update in the protocol.
const (
	upgrade = 1 + iota
	safeDowngrade
	unsafeDowngrade
)

func update(c *tool.Call, client *adminclient.Client, levels map[string]int16) error {
	kind, names := int8(safeDowngrade), slices.Sorted(maps.Keys(levels))
	if c.Command == "upgrade" {
		kind = upgrade
	} else if c.Has("unsafe") {
		kind = unsafeDowngrade
	}
	req := &kmsg.UpdateFeaturesRequest{ValidateOnly: c.Has("dry-run")}
	for _, name := range java.Strings(names) { // the controller reports the first invalid update
		req.FeatureUpdates = append(req.FeatureUpdates, kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, MaxVersionLevel: levels[name], UpgradeType: kind, AllowDowngrade: kind != upgrade})
	}
	results := map[string]error{}
	resp, err := adminclient.Send[*kmsg.UpdateFeaturesResponse](client, adminclient.Controller(), adminclient.AtLeastIf(c.Has("dry-run", "unsafe"), 1, req))
	if err == nil {
		err = adminclient.CodeError(resp.ErrorCode, resp.ErrorMessage)
		for _, r := range resp.Results {
			results[r.Feature] = adminclient.CodeError(r.ErrorCode, r.ErrorMessage)
		}
	}
	succeeded, failed, failures := "was", "Could not", 0
	if c.Has("dry-run") {
		succeeded, failed = "can be", "Can not"
	}
	for _, name := range names {
		target := fmt.Sprint(" to ", levels[name])
		if c.Command == "disable" {
			target = ""
		}
		if err := cmp.Or(err, results[name]); err != nil {
			c.Printf("%s %s %s%s. %v\n", failed, c.Command, name, target, err)
			failures++
		} else {
			c.Printf("%s %s %sd%s.\n", name, succeeded, c.Command, target)
		}
	}
	if failures > 0 {
		return tool.Failf("%d out of %d operation(s) failed.", failures, len(names))
	}
	return nil
}
