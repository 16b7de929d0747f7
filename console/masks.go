package console

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/internal/service"
)

// A mistyped mask matches nothing, and so shows the data that it should hide. This file rejects the
// recognizable mistakes. If a text could be either a mistake or an unusual field name, it masks both.

const (
	masksSetting = "moldau.console.masks"

	// maskRoot matches the first step of a path.
	maskRoot = `(key|value|header)`
	// nameRunes lists the characters of an ordinary field name, for a character class.
	nameRunes = `\pL\pM\pN_@$*\-`
	// quoteRunes lists the quotation marks, for a character class.
	quoteRunes = `"'\x60\p{Pi}\p{Pf}„`
)

// lazyPattern compiles a pattern at its first use. Unicode classes would slow the start of every command.
func lazyPattern(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

var (
	maskTopic = lazyPattern(`^([\w.-]+\*?|\*)$`)
	maskPath  = lazyPattern(`^` + maskRoot + `($|[.\[])`)
	// maskStart matches the end of a mask's topic and the start of its path.
	maskStart = lazyPattern(`:\s*` + maskRoot + `($|[^` + nameRunes + `])`)
	// subscript matches an array index or a field name in brackets.
	subscript = lazyPattern(`\[(\*?|\d+|[\pL_][ ` + nameRunes + `]*)\]($|\.|\[)`)
	// pathWord matches a part of a path that contains only ordinary names. A name can start with a symbol, as in #text.
	pathWord = lazyPattern(`([` + nameRunes + `]|\.[^.` + nameRunes + `]*)+`)
)

// pathMistakes lists what must not appear in a path whose subscripts have been replaced by steps.
var pathMistakes = []struct {
	pattern func() *regexp.Regexp
	cause   string
}{
	{maskStart, "it contains another mask, so separate the masks with commas"},
	{lazyPattern(`[^.` + nameRunes + `]` + maskRoot + `\.`), "it contains another path, so separate the masks with commas and repeat the topic"},
	{lazyPattern(`[;|\\\x{ff0c}\x{ff1b}\x{ff5c}\x{3001}\x{060c}\x{061b}\x{037e}]`), "only an ASCII comma separates masks"},
	{lazyPattern(`[\x{ff0e}\x{ff1a}\x{3002}]`), "it contains a full-width dot or colon, so retype it in ASCII"},
	{lazyPattern(`[^\pL\pM\pN\pP\pS ]`), "it contains a line break or an invisible character, so retype it"},
	{lazyPattern(`[. ][` + quoteRunes + `]|[` + quoteRunes + `]($|\.)`), "the quotes would be part of a name, so remove them"},
	{lazyPattern(`[\[\]{}]`), "brackets may only select array elements, as in items[0] or items[]"},
	{lazyPattern(`\.($|[. ])| \.`), "a name is empty, or starts or ends with a space"},
	{lazyPattern(`[^.]\*|\*[^.]|^header\.(.+\.\*|\*\.)`), "* must stand for a whole name"},
}

// checkMasks implements service.Definition.Check.
func checkMasks(p service.Property) error {
	if !p.Known && maskStart().MatchString(p.Name+":"+p.Value) {
		return fmt.Errorf("unknown setting %q looks like a mask: to continue %s, end the previous line with a comma and a backslash", p.Name, masksSetting)
	}
	if p.Name != masksSetting {
		return nil
	}
	list := splitMasks(p.Value)
	for _, earlier := range splitMasks(p.Replaced) {
		if !slices.Contains(list, earlier) {
			return fmt.Errorf("setting %s is repeated, which discards the mask %q: list all masks in one value", masksSetting, earlier)
		}
	}
	_, err := parseMasks(list)
	return err
}

// splitMasks is like service.Settings.List.
func splitMasks(value string) (list []string) {
	for text := range strings.SplitSeq(value, ",") {
		text = strings.TrimSpace(text)
		if text != "" {
			list = append(list, text)
		}
	}
	return list
}

// parseMasks parses masks of the form topic:path.
func parseMasks(list []string) (masks []api.Mask, err error) {
	for _, text := range list {
		topic, path, err := parseMask(text)
		if err != nil {
			return nil, fmt.Errorf("invalid value %+q for setting %s: %w", text, masksSetting, err)
		}
		masks = append(masks, api.Mask{Text: text, Topic: topic, Paths: readings(path)})
	}
	return masks, nil
}

// parseMask returns the topic of a mask, and its path with dots instead of subscripts.
func parseMask(text string) (topic, path string, err error) {
	topic, path, _ = strings.Cut(text, ":")
	if !maskPath().MatchString(path) {
		return "", "", errors.New("must be topic:value.path, topic:key or topic:header.name, with commas between masks")
	}
	if !maskTopic().MatchString(topic) || topic == ".*" {
		return "", "", errors.New("the topic must be one topic name, or a prefix that ends in *")
	}
	for subscript().MatchString(path) { // adjacent subscripts overlap
		path = subscript().ReplaceAllString(strings.ReplaceAll(path, "[]", "[*]"), ".$1$2")
	}
	for _, mistake := range pathMistakes {
		if mistake.pattern().MatchString(path) {
			return "", "", errors.New(mistake.cause)
		}
	}
	return topic, path, nil
}

// readings returns the steps of each path that a text can mean. For example, "value.card cvv" can name
// one field, two fields, or a field and a comment.
func readings(path string) [][]string {
	all := [][]string{strings.Split(path, ".")}
	words := pathWord().FindAllString(path, -1)
	if words[0] == path {
		return all
	}
	first := strings.Split(words[0], ".")
	all = append(all, first)
	for _, word := range words[1:] {
		steps := strings.Split(word, ".")
		all = append(all, slices.Concat(first[:1], steps))
		if len(first) > 2 {
			all = append(all, slices.Concat(first[:len(first)-1], steps))
		}
	}
	return all
}
