package features

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

const metadataVersion = "metadata.version"

// releases holds the name of each level of metadata.version, starting at firstLevel.
var releases = [...]string{
	"3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4",
	"3.8-IV0", "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0", "4.4-IV0",
}

const (
	firstLevel  = 7
	stableLevel = 30 // the newest level that tool.Version supports in production
)

// feature describes a feature other than metadata.version.
type feature struct {
	name string
	// newest is the highest level. It is the default from the metadata.version since.
	newest, since int16
	// requires is the metadata.version that the levels above 0 need, or 0.
	requires int16
}

var knownFeatures = [...]feature{
	{"kraft.version", 1, 21, 0}, {"transaction.version", 2, 24, 0}, {"group.version", 1, 22, 0},
	{"eligible.leader.replicas.version", 1, 26, 23}, {"share.version", 1, 28, 0}, {"streams.version", 1, 29, 0},
}

func (f feature) defaultAt(metadata int16) int16 {
	if metadata < f.since {
		return 0
	}
	return f.newest
}

// Default returns the name of the metadata.version that tool.Version uses for a new cluster.
func Default() string { return releaseName(stableLevel) }

// Name returns the name of a metadata.version, such as 4.0-IV2. It also knows the levels of Kafka 4.4,
// which Moldau's own metadata has.
func Name(level int16) string {
	if step := level - stableLevel - 1; step >= 0 && step <= 2 {
		return fmt.Sprint("4.4-IV", step)
	}
	return levelName(metadataVersion, level)
}

// CheckLevel checks the syntax and the name of a feature level in the form NAME=LEVEL.
func CheckLevel(text string) error {
	name, _, err := parseLevel(text)
	var names []string
	for _, f := range knownFeatures {
		names = append(names, f.name)
	}
	if err == nil && name != metadataVersion && !slices.Contains(names, name) {
		return tool.Failf("Unsupported feature: %s. Supported features are: %s", name, strings.Join(slices.Sorted(slices.Values(names)), ", "))
	}
	return err
}

// releaseName returns the name of a metadata.version, or "" if the level is unknown.
func releaseName(level int16) string {
	if i := int(level) - firstLevel; i >= 0 && i < len(releases) {
		return releases[i]
	}
	return ""
}

// ParseRelease returns the metadata.version of a name such as 4.0-IV2, or of a release such as 4.0
// or 4.0.1.
func ParseRelease(text string) (int16, error) {
	parts := strings.Split(text, ".")
	name := strings.Join(parts[:min(2, len(parts))], ".")
	for level := int16(firstLevel + len(releases) - 1); level >= firstLevel; level-- {
		if releaseName(level) == name || level <= stableLevel && strings.HasPrefix(releaseName(level), name+"-") {
			return level, nil
		}
	}
	return 0, tool.Failf("Unknown metadata.version '%s'. Supported metadata.version are: %s", text, strings.Join(releases[:], ", "))
}

func parseLevel(text string) (name string, level int16, err error) {
	name, number, ok := strings.Cut(text, "=")
	if !ok {
		return "", 0, tool.Failf("Can't parse feature=level string %s: equals sign not found.", text)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 16)
	if err != nil {
		return "", 0, tool.Failf("Can't parse feature=level string %s: unable to parse %s as a short.", text, strings.TrimSpace(number))
	}
	return strings.TrimSpace(name), int16(n), nil
}

// OfflineCommands returns the commands version-mapping and feature-dependencies, which need no cluster.
// release and feature are the short names of their options, and may be empty.
func OfflineCommands(release, feature string) []options.Parser {
	return []options.Parser{
		{Name: "version-mapping", Summary: "Print the default feature levels of a release.", Options: []options.Option{
			options.String("release-version", "VERSION", "release such as 4.0 or 4.0-IV2").Alias(release).Default(releaseName(stableLevel)),
		}},
		{Name: "feature-dependencies", Summary: "Print what feature levels require.", Options: []options.Option{
			options.String("feature", "NAME=LEVEL", "feature level").Alias(feature).Repeated().Required(),
		}},
	}
}

// PrintVersionMapping runs the command version-mapping.
func PrintVersionMapping(c *tool.Call) error {
	level, err := ParseRelease(c.String("release-version"))
	if err != nil {
		return err
	}
	c.Printf("%s=%d (%s)\n", metadataVersion, level, c.String("release-version"))
	for _, f := range knownFeatures {
		c.Printf("%s=%d\n", f.name, f.defaultAt(level))
	}
	return nil
}

// PrintDependencies runs the command feature-dependencies.
func PrintDependencies(c *tool.Call) error {
	for _, text := range c.Strings("feature") {
		name, level, err := parseLevel(text)
		switch i := slices.IndexFunc(knownFeatures[:], func(f feature) bool { return f.name == name }); {
		case err != nil:
			return err
		case name == metadataVersion && releaseName(level) == "":
			return tool.Failf("Unknown metadata.version %d", level)
		case name == metadataVersion:
			c.Printf("%s=%d (%s) has no dependencies.\n", name, level, releaseName(level))
		case i < 0:
			return tool.Failf("Unknown feature: %s", name)
		case level < 0 || level > knownFeatures[i].newest:
			return tool.Failf("No feature:%s with feature level %d", name, level)
		case level == 0 || knownFeatures[i].requires == 0:
			c.Printf("%s=%d has no dependencies.\n", name, level)
		default:
			c.Printf("%s=%d requires:\n    %s=%d (%s)\n", name, level, metadataVersion, knownFeatures[i].requires, releaseName(knownFeatures[i].requires))
		}
	}
	return nil
}

// levelName formats the level of a feature.
func levelName(feature string, level int16) string {
	switch {
	case feature != metadataVersion:
		return fmt.Sprint(level)
	case releaseName(level) == "":
		return fmt.Sprint("UNKNOWN ", level)
	}
	return releaseName(level)
}
