package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// racePackagesMax and plantsMax limit the size of a command, which is the unit of resuming.
	racePackagesMax, plantsMax = 8, 20
	// simSeeds is the number of seeds of make sim-ci.
	simSeeds = 600
	// accountTest is the name of the tests that need a vendor's account. They are in every sample.
	accountTest = "TestRealService"
)

// planner defines the steps.
type planner struct {
	sample   sample
	fuzzTime string
	targets  []string // the platforms of make cross
}

// heavyEnv returns the variables that enable the heavy tests.
func heavyEnv(histories string) string {
	return "HEAVY_TESTS=1 MOLDAU_INSTALL=1 HISTORIES=" + histories + " "
}

// goTest bypasses Go's test cache, which cannot see peers or the binary.
func (p planner) goTest() string {
	limit := sampledTestLimit
	if p.sample.full() {
		limit = fullTestLimit
	}
	return fmt.Sprintf("go test -json -count=1 -vet=off -timeout=%.0fm ", limit.Minutes())
}

func (p planner) heavyTest() string {
	if p.sample.full() {
		return heavyEnv("all") + p.goTest()
	}
	return heavyEnv(fmt.Sprint(p.sample.turn)) + p.goTest()
}

// anyOf returns a regular expression that matches exactly the names.
func anyOf(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }

// lines adapts a function that needs no input or output.
func lines(choose func(*share) []string) chooser {
	return func(_ context.Context, s *share) ([]command, error) { return commands(choose(s)...), nil }
}

// takingTurns returns the chooser of a command that cannot be divided.
func takingTurns(part int, line string) chooser {
	return lines(func(s *share) []string {
		if s.takes("runs", part) {
			return []string{line}
		}
		return nil
	})
}

// steps returns all steps, without their budgets.
func (p planner) steps(areas []area) []step {
	var heavy, race, fuzz []step
	for _, a := range areas {
		heavyPackages := a.having(heavyTestsOf)
		if heavyPackages != nil {
			heavy = append(heavy, step{name: a.name + "/heavy", choose: p.heavy(a.name, heavyPackages)})
		}
		tested := a.having(func(p goPackage) []string { return p.tests })
		if tested != nil {
			race = append(race, step{name: a.name + "/race", programs: []string{"gcc"}, choose: p.race(tested)})
		}
		fuzzed := a.having(func(p goPackage) []string { return p.fuzzTargets })
		if fuzzed != nil {
			fuzz = append(fuzz, step{name: a.name + "/fuzz", choose: p.fuzz(fuzzed)})
		}
	}
	// The simulator has no timeouts, so it is the first to compete with the heavy steps for the CPU.
	return slices.Concat(heavy, p.outsideSuites(), race, fuzz, p.faultSteps(areas), simulatorSteps(), p.buildSteps())
}

func (a area) having(names func(goPackage) []string) (packages []goPackage) {
	for _, p := range a.packages {
		if len(names(p)) > 0 {
			packages = append(packages, p)
		}
	}
	return packages
}

// heavyTestsOf omits the tests that have their own steps, and would only skip in a heavy step.
func heavyTestsOf(p goPackage) []string {
	if p.dir == crossZoneDir {
		return nil
	}
	own := map[string][]string{
		"./connect":          {"TestDebeziumExamples"},
		"./tests/cluster":    {"TestCopiedExactlyOnceByOthers", "TestPowerLoss"},
		"./tests/halfbroken": {"TestFault", "TestLatencyWithSlowDisk", "TestNoDemotion"},
		"./tests/registry":   {"TestKarapace"},
		"./tests/rest":       {"TestKarapace", "TestOpenAPI"},
		"./tests/soak":       {"TestSoak"},
	}[p.dir]
	return slices.DeleteFunc(slices.Clone(p.heavyTests), func(test string) bool { return slices.Contains(own, test) })
}

// heavy runs at least one heavy test of each package. Continuous integration runs the tests that are not heavy.
func (p planner) heavy(area string, packages []goPackage) chooser {
	pick := (*share).atLeastOne
	if area == "sim" {
		pick = (*share).byName // most of its tests compile a guest, and three other steps test the simulator
	}
	return lines(func(s *share) (list []string) {
		for _, pkg := range packages {
			var accounts, others []string
			for _, test := range heavyTestsOf(pkg) {
				if strings.HasPrefix(test, accountTest) {
					accounts = append(accounts, test)
				} else {
					others = append(others, test)
				}
			}
			tests := append(pick(s, "tests", others), accounts...)
			if tests == nil {
				continue
			}
			line := p.heavyTest() + "-run=" + anyOf(tests) + " " + pkg.dir
			if slices.Contains(tests, "TestHealthyUnderLoad") {
				line += fmt.Sprint(" -healthy-for=", s.shorten("healthy load", 10*time.Minute))
			}
			list = append(list, line)
		}
		return list
	})
}

// race tests several packages with one command, which uses all cores. End-to-end tests run one package at a time.
// A sample may have none of those, because the binary that they run has no race detector.
func (p planner) race(packages []goPackage) chooser {
	var unit, endToEnd []string
	for _, pkg := range packages {
		if strings.HasPrefix(pkg.dir, "./tests/") {
			endToEnd = append(endToEnd, pkg.dir)
		} else {
			unit = append(unit, pkg.dir)
		}
	}
	return lines(func(s *share) (list []string) {
		run := "CGO_ENABLED=1 " + p.goTest() + "-race "
		for dirs := range slices.Chunk(s.atLeastOne("packages", unit), racePackagesMax) {
			list = append(list, run+strings.Join(dirs, " "))
		}
		for _, dir := range s.byName("packages", endToEnd) {
			list = append(list, run+dir)
		}
		return list
	})
}

func (p planner) fuzz(packages []goPackage) chooser {
	var targets []string
	for _, pkg := range packages {
		for _, target := range pkg.fuzzTargets {
			targets = append(targets, fmt.Sprintf("-fuzz=^%s$ %s", target, pkg.dir))
		}
	}
	return lines(func(s *share) (list []string) {
		for _, target := range s.atLeastOne("targets", targets) {
			list = append(list, p.goTest()+"-run=^$ -fuzztime="+p.fuzzTime+" "+target)
		}
		return list
	})
}

const crossZoneDir = "./tests/crosszone"

func (p planner) faultSteps(areas []area) []step {
	soak := p.goTest() + "-run=^TestSoak$ ./tests/soak -seed=1 -duration=15m"
	return []step{
		{name: "cluster/chaos", commands: commands(
			"MOLDAU_CHAOS_DURATION=2m " + p.heavyTest() + "-run=^TestCopiedExactlyOnceByOthers$ ./tests/cluster")},
		{
			name: "cluster/power-loss", noPeers: true, choose: lines(p.powerLoss),
			programs: []string{"ip", "nft", "mkfs.ext4", "mkfs.xfs", "mkfs.btrfs"},
		},
		{name: "cluster/half-broken", programs: []string{"ip", "nft", "mkfs.ext4"}, choose: p.halfBroken},
		{name: "cluster/cross-zone", programs: []string{"ip", "nft"}, choose: p.crossZone(areas)},
		{name: "cluster/soak", choose: takingTurns(0, soak)},
		{name: "cluster/soak-upgrade", choose: takingTurns(1, soak+" -upgrade")},
	}
}

// powerLoss has the rounds and the seed in its commands, so a short run does not count for a later full one.
func (p planner) powerLoss(s *share) (list []string) {
	const roundsDefault, kindsOfRounds = 10, 5
	rounds := os.Getenv("ROUNDS")
	if rounds == "" {
		rounds = strconv.Itoa(s.scale("rounds", roundsDefault, kindsOfRounds))
	}
	for _, fileSystem := range s.byPosition("file systems", []string{"ext4", "xfs", "btrfs"}) {
		list = append(list, fmt.Sprintf("%s-run=^TestPowerLoss$/^%s$ ./tests/cluster -loss-rounds=%s -loss-seed=%s",
			p.goTest(), fileSystem, rounds, cmp.Or(os.Getenv("SEED"), "1")))
	}
	return list
}

var faultName = regexp.MustCompile(`(?m)^\t\t\{name: "([^"]+)"`)

func (p planner) halfBroken(_ context.Context, s *share) ([]command, error) {
	const faultsFile = "tests/halfbroken/faults_test.go"
	source, err := os.ReadFile(faultsFile)
	if err != nil {
		return nil, err
	}
	var faults []string
	for _, match := range faultName.FindAllStringSubmatch(string(source), -1) {
		faults = append(faults, regexp.QuoteMeta(match[1]))
	}
	if faults == nil {
		return nil, fmt.Errorf("%s lists no faults", faultsFile)
	}
	subtests := ""
	if !s.whole() {
		subtests = "/" + anyOf(s.byPosition("faults", faults))
	}
	return commands(
		p.goTest()+"-run=^TestFault$"+subtests+" ./tests/halfbroken -fault-duration=30s",
		p.goTest()+"-run=^TestLatencyWithSlowDisk$ ./tests/halfbroken -fault-duration=30s",
		p.goTest()+"-run=^TestNoDemotion$ ./tests/halfbroken -overload-duration="+s.shorten("overload", 10*time.Minute).String(),
	), nil
}

func (p planner) crossZone(areas []area) chooser {
	return lines(func(s *share) (list []string) {
		for _, a := range areas {
			for _, pkg := range a.packages {
				if pkg.dir == crossZoneDir {
					list = append(list, p.goTest()+"-run="+anyOf(s.byPosition("tests", pkg.tests))+" "+pkg.dir+" -figures")
				}
			}
		}
		return list
	})
}

// buildSteps compile variants of the repository. GOGC makes the compiler a fifth faster.
func (p planner) buildSteps() []step {
	purego := lines(func(s *share) []string {
		list := []string{p.goTest() + "-tags=purego ./broker/storage/batch/..."}
		if s.takes("builds of the binary", 0) {
			list = append(list, "GOGC=400 go build -tags=purego -ldflags=-w -o /dev/null ./cmd/moldau")
		}
		return list
	})
	cross := lines(func(s *share) (list []string) {
		for _, target := range s.byPosition("platforms", p.targets) {
			list = append(list, "GOGC=400 make cross TARGETS="+target)
		}
		return list
	})
	return []step{
		{name: "broker/purego", choose: purego},
		{name: "install/cross", choose: cross},
		{name: "install/compat", noPeers: true, commands: commands("GOGC=400 make compat")},
		{name: "kubernetes/operator", noPeers: true, commands: commands("GOGC=400 make operator-ci")},
		{name: "all/cover", choose: takingTurns(0, "make cover ONLY=")},
	}
}

func simulatorSteps() []step {
	seeds := lines(func(s *share) []string {
		if s.whole() {
			return []string{"make sim-ci", "make regressions"}
		}
		count := s.scale("seeds", simSeeds, 1)
		first := 1 + s.part()*count
		return []string{fmt.Sprintf("make sim-ci SEEDS=%d-%d", first, first+count-1), "make regressions"}
	})
	determinism := lines(func(s *share) []string {
		const run = "go run ./sim/host determinism -scenario all "
		return []string{
			fmt.Sprint(run, "-engine native -times ", s.scale("native runs of each seed", 50, 2)),
			fmt.Sprint(run, "-engine wasm -times ", s.scale("wasm runs of each seed", 10, 2)),
		}
	})
	return []step{
		{name: "sim/seeds", choose: seeds},
		{name: "sim/determinism", choose: determinism},
		{name: "sim/plants", choose: plants, slowChoice: true},
	}
}

const runPlants = "go run ./sim/host plants "

func plants(ctx context.Context, s *share) ([]command, error) {
	names, err := output(ctx, strings.Fields(runPlants+"-names")...)
	return plantCommands(s, strings.Fields(names)), err
}

// plantCommands puts several bugs in each command, because each command prepares the guest.
func plantCommands(s *share, names []string) (list []command) {
	for chunk := range slices.Chunk(s.atLeastOne("planted bugs", names), plantsMax) {
		list = append(list, strings.Fields(runPlants+"-only "+strings.Join(chunk, ",")))
	}
	return list
}
