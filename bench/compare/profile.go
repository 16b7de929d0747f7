package compare

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
)

// Profile runs a scenario once more, unmeasured, on the layout's first system. It writes profiles of the CPU
// time and the allocations of the first d from each node, and a combined listing, to dir.
func (c *Config) Profile(ctx context.Context, s load.Scenario, d time.Duration, dir string) (err error) {
	if err := c.focus(c.Layout.Ours); err != nil {
		return err
	}
	nodes, target := c.side(c.Layout.Ours)
	target.Prefix = "profile-"
	path := filepath.Join(dir, "cpu-"+s.Name)
	var files []string
	for i := range nodes.Nodes {
		file := path
		if len(nodes.Nodes) > 1 {
			file = fmt.Sprintf("%s-%d", path, i+1)
		}
		files = append(files, file+".pb.gz")
	}
	_, err = load.Run(ctx, target, s, func(part func() error) error {
		taken := make(chan error, 2*len(files))
		for i, file := range files {
			url := fmt.Sprintf("http://%s/debug/pprof/%%s?seconds=%d", nodes.Nodes[i].HTTP, max(1, int(d.Seconds())))
			go func() { taken <- fetch(ctx, fmt.Sprintf(url, "profile"), file) }()
			allocs := filepath.Join(dir, strings.Replace(filepath.Base(file), "cpu", "allocs", 1))
			go func() { taken <- fetch(ctx, fmt.Sprintf(url, "allocs"), allocs) }()
		}
		err := part()
		for range cap(taken) {
			err = errors.Join(err, <-taken)
		}
		return err
	})
	if s.Kind == load.Consume {
		err = errors.Join(err, load.Forget(ctx, target, s))
	}
	if err != nil {
		return fmt.Errorf("profile %s: %w", s.Name, err)
	}
	var listing []byte
	for _, order := range []string{"-flat", "-cum"} {
		top, err := exec.CommandContext(ctx, "go", append([]string{"tool", "pprof", "-top", order, "-nodecount=40"}, files...)...).Output()
		if err != nil {
			return fmt.Errorf("list the profile of %s: %w", s.Name, err)
		}
		listing = append(listing, top...)
	}
	c.Say("profile of %s: %s, listed in %s.txt", s.Name, strings.Join(files, ", "), path)
	return os.WriteFile(path+".txt", listing, 0o644)
}

func fetch(ctx context.Context, url, path string) (err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+peer.MetricsToken)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, response.Body)
	return errors.Join(err, f.Close())
}
