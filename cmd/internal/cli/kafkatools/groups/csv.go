package groups

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// csvField quotes a field as Jackson does: if it is long, or has a character up to the comma in ASCII.
func csvField(text string) string {
	const unquotedMax = 24
	if len([]rune(text)) <= unquotedMax && !strings.ContainsFunc(text, func(r rune) bool { return r <= ',' }) {
		return text
	}
	return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}

// readPlan reads lines of the form GROUP,TOPIC,PARTITION,OFFSET, and returns the offsets by group. A
// line may omit the group if exactly one group is given.
func readPlan(path string, groups []string) (map[string]offsets, error) {
	text, err := tool.ReadText(path)
	if err != nil {
		return nil, err
	}
	reader := csv.NewReader(strings.NewReader(text))
	reader.FieldsPerRecord, reader.Comment, reader.TrimLeadingSpace = -1, '#', true
	byGroup := map[string]offsets{}
	for {
		fields, err := reader.Read()
		var invalid *csv.ParseError
		switch {
		case errors.Is(err, io.EOF) && len(byGroup) == 0:
			return nil, fmt.Errorf("%s contains no offsets", path)
		case errors.Is(err, io.EOF):
			return byGroup, nil
		case errors.As(err, &invalid):
			return nil, fmt.Errorf("%s:%d: %w", path, invalid.Line, invalid.Err)
		case err != nil:
			return nil, err
		case len(fields) == 1 && strings.TrimSpace(fields[0]) == "":
			continue
		case len(fields) == 3 && len(groups) == 1:
			fields = append([]string{groups[0]}, fields...)
		}
		line, _ := reader.FieldPos(0)
		if len(fields) != 4 {
			return nil, fmt.Errorf("%s:%d: expected GROUP,TOPIC,PARTITION,OFFSET, or TOPIC,PARTITION,OFFSET for a single group", path, line)
		}
		index, indexErr := strconv.ParseUint(strings.TrimSpace(fields[2]), 10, 31)
		offset, offsetErr := strconv.ParseUint(strings.TrimSpace(fields[3]), 10, 63)
		if indexErr != nil || offsetErr != nil {
			return nil, fmt.Errorf("%s:%d: the partition %q and the offset %q must be integers that are not negative", path, line, fields[2], fields[3])
		}
		group := fields[0]
		if !slices.Contains(groups, group) { // a group's name can end in a space
			group = strings.TrimSpace(group)
		}
		if byGroup[group] == nil {
			byGroup[group] = offsets{}
		}
		partition := adminclient.Partition{Topic: strings.TrimSpace(fields[1]), Index: int32(index)}
		byGroup[group][partition] = int64(offset)
	}
}
