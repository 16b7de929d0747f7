package clusterinit

import (
	"crypto/x509"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/secure"
)

func TestDecide(t *testing.T) {
	var (
		original  = hostReport{}
		installed = hostReport{hasNewCertificate: true} // also a host that has completed the step switch
		interim   = hostReport{hasNewCertificate: true, isInterim: true}
		offline   = hostReport{problem: "connection refused"}
	)
	for _, c := range []struct {
		stage    stage
		step     step
		hosts    []hostReport
		want     action
		rejected string
	}{
		{idle, stepStart, []hostReport{original, original}, advance, ""},
		{idle, stepStart, []hostReport{original, offline}, 0, "connection refused"},
		{idle, stepStart, []hostReport{original, interim}, 0, "restore the directory"},
		{idle, stepSwitch, []hostReport{original}, 0, "no rotation"},
		{idle, stepFinish, []hostReport{offline}, nothing, ""},
		{starting, stepStart, []hostReport{offline}, advance, ""},
		{starting, stepSwitch, []hostReport{interim}, 0, "rotate-secrets start"},
		{starting, stepFinish, []hostReport{installed}, 0, "rotate-secrets start"},
		{started, stepStart, []hostReport{interim, offline}, repeat, ""},
		{started, stepSwitch, []hostReport{interim, interim}, advance, ""},
		{started, stepSwitch, []hostReport{interim, original}, 0, "does not have the new files"},
		{started, stepSwitch, []hostReport{interim, installed}, 0, "has not been restarted"},
		{started, stepSwitch, []hostReport{interim, offline}, 0, "connection refused"},
		{started, stepFinish, []hostReport{installed}, 0, "rotate-secrets start"},
		{switching, stepStart, []hostReport{interim}, 0, "rotate-secrets switch"},
		{switching, stepSwitch, []hostReport{offline}, advance, ""},
		{switching, stepFinish, []hostReport{installed}, 0, "rotate-secrets switch"},
		{switched, stepStart, []hostReport{interim}, 0, "rotate-secrets switch"},
		{switched, stepSwitch, []hostReport{interim, installed}, repeat, ""},
		{switched, stepFinish, []hostReport{installed, installed}, advance, ""},
		{switched, stepFinish, []hostReport{installed, interim}, 0, "has not been restarted"},
		{switched, stepFinish, []hostReport{installed, original}, 0, "does not have the new files"},
	} {
		got, err := decide(c.stage, c.step, c.hosts)
		switch {
		case c.rejected == "" && (err != nil || got != c.want):
			t.Errorf("%s in %q: got %v, %v, want %v", c.step, c.stage, got, err, c.want)
		case c.rejected != "" && (err == nil || !strings.Contains(err.Error(), c.rejected)):
			t.Errorf("%s in %q: got %v, want %q", c.step, c.stage, err, c.rejected)
		}
	}
}

// newRotator generates a rotation of the directory cluster.
func (w workspace) newRotator() *rotator {
	r := &rotator{options: &options{days: 365}, plan: &plan{dir: "cluster"}}
	w.must(r.read())
	w.must(r.prepare())
	return r
}

// enter writes the files of a stage. It checks that a repetition changes nothing.
func (w workspace) enter(r *rotator, s stage) tree {
	w.must(r.state.save(r.dir, s))
	files, err := r.state.files(r.dir, r.layout, s)
	w.must(err)
	w.must(r.dir.update(files))
	again, err := r.state.files(r.dir, r.layout, s)
	w.must(err)
	if !maps.Equal(files, again) {
		w.Errorf("a repetition of the stage %s changes files", s)
	}
	return w.files()
}

// accepts reports whether a client with a truststore accepts a keystore for a host.
func accepts(truststore, keystore, host string) bool {
	options := x509.VerifyOptions{DNSName: host, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM([]byte(truststore))
	options.Intermediates.AppendCertsFromPEM([]byte(keystore))
	_, err := certificates([]byte(keystore))[0].Verify(options)
	return err == nil
}

func TestFilesOfRotation(t *testing.T) {
	const (
		keystore = "cluster/hosts/a1/node.pem"
		trusted  = "cluster/hosts/a2/ca.pem"
		edited   = "cluster/hosts/a1/server.properties"
	)
	w := newWorkspace(t)
	w.run("", "--hosts=a1,a2,a3,a4")
	w.write(edited, strings.ReplaceAll(w.files()[edited].text+"num.partitions=3\n", "\n", "\r\n"))
	w.must(os.Chmod(edited, public))
	before := w.files()
	r := w.newRotator()

	between := w.enter(r, started)
	for _, truststore := range []file{before[trusted], between[trusted], between["cluster/"+clientTrustFile]} {
		if !accepts(truststore.text, between[keystore].text, "a1") {
			t.Errorf("the interim certificate is rejected with:\n%s", truststore.text)
		}
	}
	if !accepts(between[trusted].text, before[keystore].text, "a1") || w.node("a1").ServicesUserSuffix == "" {
		t.Error("a host rejects the old certificates, or has no interim settings")
	}
	w.changesNothing("a rotation is in progress", "--add-hosts=a5")
	w.changesNothing("a rotation is in progress", "--renew-certificates")

	after := w.enter(r, switched)
	if !accepts(between[trusted].text, after[keystore].text, "a1") {
		t.Error("a host with the interim files rejects the final certificate")
	}
	if accepts(after[trusted].text, before[keystore].text, "a1") || after[edited] != before[edited] {
		t.Error("a host accepts the old certificates, or its edited file has changed")
	}
	w.must(os.RemoveAll("cluster/" + rotationDir))
	for name, f := range w.files() {
		for key, old := range r.state.Old {
			if strings.Contains(f.text, old) {
				t.Errorf("%s has the old %s", name, key)
			}
		}
		if f.mode != before[name].mode {
			t.Errorf("%s has the mode %v", name, f.mode)
		}
	}

	// The files are those that init renders, so it restores a host's directory with the same identity.
	w.must(os.RemoveAll("cluster/hosts/a2"))
	w.run("", "--repair")
	for name, f := range w.files() {
		if f != after[name] && name != "cluster/hosts/a2/node.pem" {
			t.Errorf("the repair has changed %s", name)
		}
	}
}

func TestRotationKeepsOwnAuthority(t *testing.T) {
	w := newWorkspace(t)
	root := w.newCA("root", nil, nil)
	w.run("", "--hosts=a,b,c", "--ca-cert=root.crt", "--ca-key=root.key")
	const keystore = "cluster/hosts/a/node.pem"
	before := w.files()
	after := w.enter(w.newRotator(), switched)
	if after["cluster/ca.pem"].text != root.chain || after["cluster/"+caKeyFile].text != "" {
		t.Error("the CA has changed")
	}
	if after[keystore] == before[keystore] || !accepts(root.chain, after[keystore].text, "a") {
		t.Error("the host has no new valid certificate")
	}
}

func TestConstrainedAuthority(t *testing.T) {
	for _, c := range []struct{ flags, within, outside string }{
		{"--hosts=kafka1", "kafka4 kafka99", "kafka100 example.com 10.0.0.1 2001:db8::1"},
		{"--hosts=kafka01.local", "kafka12.local", "printer.local"},
		{"--hosts=a.prod.example.com", "b.prod.example.com", "www.example.com notprod.example.com"},
		{"--hosts=cloud,data", "", "example.cloud"}, // top-level domains
		{"--hosts=kafka1.co.uk", "", "kafka2.co.uk"},
		{"--hosts=10.1.2.3,fd00::1,192.0.2.1", "10.1.200.1 fd00::2", "10.2.0.1 192.0.2.2 example.com"},
		{"--hosts=a.example.com --domains=*.Example.com,corp --networks=10.0.0.9/8", "b.corp 10.9.9.9", "example.net"},
	} {
		w := newWorkspace(t)
		w.run("the CA can certify only", strings.Fields(c.flags)...)
		w.changesNothing("nothing to change", strings.Fields(c.flags)...)
		trusted := w.files()["cluster/"+trustFile].text
		for host := range strings.FieldsSeq(c.within) {
			w.run("", "--add-hosts="+host)
			if !accepts(trusted, w.files()["cluster/hosts/"+host+"/node.pem"].text, host) {
				t.Errorf("%s: clients reject %s", c.flags, host)
			}
		}
		ca, err := secure.ReadAuthority([]byte(w.files()["cluster/"+caKeyFile].text))
		w.must(err)
		for host := range strings.FieldsSeq(c.outside) {
			w.changesNothing("rotate-secrets start' and --domains or --networks", "--add-hosts="+host)
			_, _, err := (&issuer{ca, []byte(trusted)}).issue([]string{host}, day)
			if err == nil {
				t.Errorf("%s: the CA's key can certify %s", c.flags, host)
			}
		}
		w.changesNothing("cannot change", "--domains=example.org")
	}
	w := newWorkspace(t)
	for flags, want := range map[string]string{
		"--domains=example.org":                        "a.example.com is outside",
		"--domains=com":                                "other organizations",
		"--domains=10.0.0.1":                           "must be a DNS name",
		"--domains=https://example.com":                "must be a DNS name",
		"--networks=0.0.0.0/0":                         "must be a network",
		"--networks=10.0/8":                            "must be a network",
		"--domains=example.com --ca-cert=a --ca-key=b": "only to a generated CA",
	} {
		w.changesNothing(want, append(strings.Fields(flags), "--hosts=a.example.com")...)
	}
}
