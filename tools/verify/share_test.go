package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func numbered(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("Test", i))
	}
	return names
}

func TestTurnsRotateThroughAllNames(t *testing.T) {
	const parts = 6
	for kind, pick := range map[string]func(*share, string, []string) []string{
		"byName": (*share).byName, "atLeastOne": (*share).atLeastOne, "byPosition": (*share).byPosition,
	} {
		for _, count := range []int{1, 2, 100} {
			seen := map[string]bool{}
			for turn := range uint64(parts) {
				s := share{turn: 1000 + turn, parts: parts}
				taken := pick(&s, "tests", numbered(count))
				for _, name := range taken {
					seen[name] = true
				}
				if len(taken) == 0 && kind != "byName" || len(taken) > max(1, count/3) {
					t.Errorf("%s takes %d of %d", kind, len(taken), count)
				}
				if count > 1 && s.String() != fmt.Sprintf("%d of %d tests", len(taken), count) {
					t.Errorf("%s describes %d of %d as %q", kind, len(taken), count, &s)
				}
			}
			if len(seen) != count {
				t.Errorf("%s takes only %d of %d in all turns", kind, len(seen), count)
			}
		}
	}
}

func TestNewTestDoesNotShiftTheSample(t *testing.T) {
	s := share{parts: 4}
	before := s.atLeastOne("tests", numbered(40))
	after := s.atLeastOne("tests", append([]string{"TestNew"}, numbered(40)...))
	after = slices.DeleteFunc(after, func(name string) bool { return name == "TestNew" })
	if !slices.Equal(before, after) {
		t.Errorf("%v became %v", before, after)
	}
}

func TestFindSample(t *testing.T) {
	enterRepository(t)
	first := must(findSample(t.Context(), "HEAD"))
	shell(t, commit)
	if must(findSample(t.Context(), "HEAD")).turn == first.turn {
		t.Error("two commits have the same turn")
	}
	for _, revision := range []string{"HEAD^", first.name, first.name[:7], first.name + "abc"} {
		got := must(findSample(t.Context(), revision))
		if got != first {
			t.Errorf("%s selects %v, want %v", revision, got, first)
		}
	}
	_, err := findSample(t.Context(), "typo")
	if err == nil {
		t.Error("an unknown revision is accepted")
	}
}

func TestPlantsShareCommands(t *testing.T) {
	list := plantCommands(&share{parts: 1}, numbered(plantsMax+1))
	if len(list) != 2 || !strings.HasSuffix(list[1].String(), fmt.Sprint("-only Test", plantsMax)) {
		t.Errorf("commands: %v", list)
	}
}

// wordsOf returns the text of a plan and its words, which include the names of its tests and packages.
func wordsOf(t *testing.T, areas []area, s sample) (text string, words map[string]bool) {
	p := planner{sample: s, fuzzTime: "1x", targets: []string{"a/b", "c/d"}}
	var out strings.Builder
	steps := must(p.plan(areas, ""))
	err := printPlan(t.Context(), steps, &out)
	if err != nil {
		t.Fatal(err)
	}
	words = map[string]bool{}
	for word := range strings.FieldsFuncSeq(out.String(), func(r rune) bool { return strings.ContainsRune(" \n^$()|", r) }) {
		words[word] = true
	}
	return out.String(), words
}

func TestThisRepository(t *testing.T) {
	t.Chdir("../..")
	for _, variable := range []string{"GOWORK", "ROUNDS", "SEED"} {
		t.Setenv(variable, "")
	}
	t.Setenv("KAFKA_TESTS", "suite")
	must(loadSkipRules())
	areas := must(loadAreas(t.Context()))
	for _, s := range (planner{}).steps(areas) {
		if budgetOf(s.name) == (budget{}) && s.name != "all/cover" {
			t.Errorf("%s has no budget", s.name)
		}
	}

	text, full := wordsOf(t, areas, sample{name: fullSample})
	expectText(t, text, `TestFault\$ `, "-overload-duration=10m0s", "-healthy-for=10m0s", "-loss-rounds=10 ", "HISTORIES=all",
		"-duration=15m\n", "-duration=15m -upgrade", "make sim-ci\n", "native -times 50", "wasm -times 10", "make cover", "PART=1/1 .* clients")
	for _, test := range []string{"TestSoak", "TestKarapace", "TestSaving"} {
		if strings.Count(text, test) > map[string]int{"TestSoak": 2, "TestSaving": 1}[test] {
			t.Errorf("a heavy step repeats %s", test)
		}
	}

	const turns = 16
	sampled := map[string]bool{}
	for turn := range uint64(turns) {
		text, words := wordsOf(t, areas, sample{name: "00000000", turn: turn})
		maps.Copy(sampled, words)
		expectText(t, text, "TestRealServiceSalesforce", "TestImage", "TestSoak", "operator-ci", `TestFault\$/`, `all/cover .*: 0 of 1`)
	}
	for word := range full {
		isWork := strings.HasPrefix(word, "Test") || strings.HasPrefix(word, "Fuzz") || strings.HasPrefix(word, "./")
		if (isWork || word == "-upgrade" || word == "xfs") && !sampled[word] {
			t.Errorf("no sample has %s", word)
		}
	}
}
