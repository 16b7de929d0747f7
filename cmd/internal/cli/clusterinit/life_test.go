package clusterinit

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// has checks that a file contains texts. A text that starts with ! must be absent.
func (w workspace) has(name string, texts ...string) {
	w.Helper()
	content := w.files()[name].text
	for _, text := range texts {
		text, isAbsent := strings.CutPrefix(text, "!")
		if strings.Contains(content, text) == isAbsent {
			w.Errorf("%s: the presence of %q must be %v:\n%s", name, text, !isAbsent, content)
		}
	}
}

func (w workspace) edit(name, old, text string) {
	w.Helper()
	w.has(name, old)
	w.write(name, strings.Replace(w.files()[name].text, old, text, 1))
}

const serverOfA, serverOfB = "cluster/hosts/a/server.properties", "cluster/hosts/b/server.properties"

func TestInvalidChangesWriteNothing(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d", "--store=s3://bucket/prod")
	for line, want := range map[string]string{
		"--set=num.partitions":                                  "NAME=VALUE",
		"--set=num.partitons=3":                                 "num.partitions",
		"--set=num.partitions=many":                             "num.partitions",
		"--set=log.dirs=/data":                                  "use --data",
		"--set=ssl.key.password=word":                           "has a secret",
		"--set=listener.name.clients.ssl.key.password=word":     "has a secret",
		"--set=moldau.pyroscope.url=https://ann:word@profiles/": "has a secret",
		"--set=rest:a=b":                                        "does not run the service rest",
		"--set=registry:no.such.setting=1":                      "no.such.setting",
		"--set=rest:a=${file:/a:b}":                             "does not run the service rest",
		"--set=super.users=User:bob":                            "must include User:moldau-node",
		"--set=config.providers=env":                            "must include file",
		"--set=sasl.enabled.mechanisms=SCRAM-SHA-256":           "must include SCRAM-SHA-512",
		"--replace-hosts=a=d,b=a":                               "already a host",
		"--unset=num.partitions":                                "has not set",
		"--ports=kafka=19092":                                   "cannot change",
		"--ports=http=8081":                                     "both use the port",
		"--ports=http=443":                                      "below 1024",
		"--ports=web=8000":                                      "NAME=PORT",
		"--data=/srv":                                           "without their records",
		"--extra-names=lb.example.com":                          "rotate-secrets start",
		"--extra-names=x=d":                                     "not a host",
		"--extra-names=d:9092":                                  "a user or a port",
		"--remove-names=d":                                      "has not added",
		"--replace-hosts=x=d":                                   "not a host",
		"--replace-hosts=a=b":                                   "already a host",
		"--replace-hosts=a,b,c":                                 "add --restore",
		"--drill":                                               "require --restore",
		"--restore=s3://bucket/prod":                            "name it in --store",
		"--restore=s3://bucket/prod/ --store=s3://bucket/prod":  "name it in --store",
		"--restore=s3://bucket/prod --drill":                    "its own cluster",
		"--restore=s3://bucket/prod --at=noon":                  "--at",
		"--dir=x --name=x --hosts=x --data=/usr/data":           "cannot keep its data",
		"--dir=x --name=x --hosts=x --data=data":                "absolute path",
		"--dir=x --name=x --hosts=127.0.0.1 --data=/srv":        "a trial",
	} {
		w.changesNothing(want, strings.Fields(line)...)
	}
}

func TestProperties(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d", "--set=default.replication.factor=2")
	w.has(serverOfA, "default.replication.factor=2\n", "!default.replication.factor=3")
	// The file of a Windows editor, which ends within a continued line.
	own := w.files()[serverOfA].text + "# Mine.\nnum.partitions : \\\n  5\nlog.retention.hours=4\\"
	w.write(serverOfA, "\ufeff"+strings.ReplaceAll(own, "\n", "\r\n"))

	const reference = "ssl.key.password=${file:/etc/moldau/keys.properties:key}"
	w.run("replace your value of num.partitions in "+serverOfA, "--set=num.partitions=6",
		"--set=auto.create.topics.enable=false", "--set="+reference, "--set=registry:moldau.log.level=debug")
	w.run("", "--add-hosts=d")
	for _, name := range []string{"a", "b", "d"} {
		node := w.node(name)
		partitions, _ := node.Static.Get("num.partitions")
		creates, _ := node.Static.Get("auto.create.topics.enable")
		if partitions != "6" || creates != "false" {
			t.Errorf("%s has the values %q and %q", name, partitions, creates)
		}
		w.has("cluster/hosts/"+name+"/server.properties", reference, "!moldau.log.level")
		w.has("cluster/hosts/"+name+"/registry.properties", "moldau.log.level=debug\n")
	}
	w.changesNothing("nothing to change", "--set=num.partitions=6")
	w.run("", "--unset=num.partitions,default.replication.factor")
	w.has(serverOfA, "# Mine.\n", "log.retention.hours=4", "!num.partitions", "!  5", "default.replication.factor=3\n")
}

func TestNamesDataAndPorts(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--extra-names=kafka.example.com,a=10.0.0.1", "--data=/srv/moldau/",
		"--ports=kafka=19092,controller=19093,http=19644,registry=18081,postgres=15433")
	for name, f := range w.files() {
		for _, port := range []string{":9092", ":9093", ":9644", ":8081", ":5433"} {
			if strings.Contains(f.text, port) && (strings.Contains(name, "/hosts/") || name == "contexts.json") {
				t.Errorf("%s has the default port %s", name, port)
			}
		}
	}
	w.has(serverOfA, "log.dirs=/srv/moldau/data\n")
	w.has("cluster/hosts/a/moldau.service", "RequiresMountsFor=/srv/moldau\n")
	w.has("cluster/hosts/a/registry.properties", "listeners=https://:18081\n", "hosts=10.0.0.1,kafka.example.com\n")
	w.has("cluster/prometheus/prometheus.yml", "a:19644", "a:18081")
	certifies := func(host, name string) bool {
		files := w.files()
		return accepts(files["cluster/ca.pem"].text, files["cluster/hosts/"+host+"/node.pem"].text, name)
	}
	if !certifies("a", "10.0.0.1") || !certifies("b", "kafka.example.com") || certifies("b", "10.0.0.1") {
		t.Error("the certificates have other names")
	}
	changed := w.run("", "--extra-names=b=10.0.0.2", "--remove-names=a=10.0.0.1")
	hasRenewedAll := slices.Contains(changed, "cluster/hosts/c/node.pem")
	if !certifies("b", "10.0.0.2") || certifies("a", "10.0.0.1") || hasRenewedAll {
		t.Errorf("the change of the names has written %v", changed)
	}
	w.enter(w.newRotator(), switched)
	if !certifies("b", "10.0.0.2") {
		t.Error("a rotation has lost a name")
	}
}

func TestReplaceHosts(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d")
	w.edit(serverOfA, "log.dirs=", "num.partitions=3\nlog.dirs=")
	w.edit("cluster/hosts/a/environment", "#AWS_REGION=", "AWS_REGION=north")
	w.run("install.sh && rm -r d'\n\nThen give each new controller its vote:\n  moldau cluster quorum replace 1\n",
		"--replace-hosts=A=d")
	if d := w.node("d"); d.NodeID != 1 || len(d.Voters) > 0 || !slices.Equal(d.Join, []string{"b:9093", "c:9093"}) {
		t.Errorf("the new controller could form its own cluster: %+v", d)
	}
	w.has("cluster/hosts/d/server.properties", "num.partitions=3", "CLIENTS://d:9092", "!//a:")
	w.has("cluster/hosts/d/environment", "AWS_REGION=north")
	w.has(serverOfB, "voters=1@d:9093,2@b:9093,3@c:9093")
	w.has("contexts.json", "d:9092", "!a:9092", "!//a:")
	w.changesNothing("nothing to change")
	w.changesNothing("moldau cluster quorum replace 1", "--replace-hosts=d")
}

func TestRestore(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--controllers=x", "--store=s3://bucket/prod")
	w.run("sh cluster/restore/restore.sh", "--restore=s3://bucket/prod", "--store=s3://bucket/prod-2",
		"--at=2030-05-17T14:30:00Z")
	w.has("cluster/restore/a.conf", "--restore s3://bucket/prod --restore-brokers 2,3,4 --at 1905258600000\n", "!reset")
	w.has("cluster/restore/restore.sh", " in 2=a 3=b 4=c 1=x;")
	w.has(serverOfA, "moldau.store.url=s3://bucket/prod-2\n")
	w.has("cluster/hosts/a/moldau.service", "!--restore")

	drill := []string{"--dir=drill", "--restore=s3://bucket/prod-2"}
	w.run("--context drill", append(drill, "--name=drill", "--hosts=d", "--drill")...)
	w.run("", drill...) // the directory of a drill never restores a cluster whose connectors run
	w.has("drill/restore/d.conf", "--reset-first-user", "--drill")
	w.run("server.properties --reset-first-user --restore s3://bucket/prod --restore-brokers 1\n",
		"--dir=trial", "--name=trial", "--hosts=127.0.0.1", "--restore=s3://bucket/prod")
}

func TestRestoreDuringRotation(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d", "--store=s3://bucket/prod")
	r := w.newRotator()
	w.enter(r, started)
	restore := []string{"--restore=s3://bucket/prod", "--store=s3://bucket/prod-2"}
	w.changesNothing("a rotation is in progress", append(restore, "--replace-hosts=a=d")...)
	w.write("cluster/hosts/b/install.sh.new", "")
	w.changesNothing("might start an empty cluster", restore...)
	w.must(os.Remove("cluster/hosts/b/install.sh.new"))
	w.run("restore.sh", restore...)
	w.has(serverOfA, "prod-2", interimSettings)
	w.has("cluster/hosts/a/secrets.properties", r.state.New[nodeKey])
}

// The test changes the files and their record to those of an earlier version, and then edits some of them.
func TestFilesOfEarlierVersion(t *testing.T) {
	const unitOfA, unitOfB = "cluster/hosts/a/moldau.service", "cluster/hosts/b/moldau.service"
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c")
	current := w.files()
	earlier := tree{}
	template := strings.NewReplacer("RestartSec=2", "RestartSec=1", "moldau.http.diagnostics=local\n", "",
		"moldau.profiling.enable=true", "moldau.profiling.enable=false\nnum.io.threads=2", "factor=3", "factor=2")
	for name, f := range current {
		if own, ok := strings.CutPrefix(name, "cluster/"); ok && own != recordFile {
			earlier[own] = file{template.Replace(f.text), f.mode}
		}
	}
	delete(earlier, restartFile)
	w.must(os.Remove("cluster/" + restartFile))
	earlier[recordFile] = recordOf(earlier).file()
	w.must(directory("cluster").update(earlier))
	w.edit(serverOfA, "factor=2", "factor=1")
	w.edit(unitOfA, "UMask=0027", "UMask=0077")

	w.run(unitOfA + " has been edited")
	after := w.files()
	for _, name := range []string{serverOfB, unitOfB, "cluster/" + restartFile, "cluster/" + recordFile} {
		if after[name] != current[name] {
			t.Errorf("%s is not current:\n%s", name, after[name].text)
		}
	}
	w.has(serverOfA, "factor=1\n", "diagnostics=local\n", "profiling.enable=true\n", "!num.io.threads")
	w.has(unitOfA, "UMask=0077")
	w.has(unitOfA+newSuffix, "RestartSec=2")
	w.changesNothing("merge the two")
	w.must(os.Remove(unitOfA + newSuffix))
	w.changesNothing("nothing to change")
}

func TestSetReplacesALaterEdit(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--set=num.partitions=3", "--set=super.users=User:bob; User:moldau-node")
	w.edit(serverOfB, "num.partitions=3", "num.partitions=7")
	w.edit(serverOfB, "factor=3", "factor=2")
	w.run("replace your value of num.partitions in "+serverOfB, "--set=num.partitions=3")
	w.has(serverOfB, "num.partitions=3", "factor=2")
	w.run("replace your value of default.replication.factor", "--set=default.replication.factor=3")
	w.has(serverOfB, "factor=3", "!factor=2")
	w.changesNothing("nothing to change", "--set=num.partitions=3")
}

func TestNewHostsAndTheUsersFiles(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d,e")
	w.write("cluster/hosts/a/keys.properties", "key=word\n")
	w.run("keys.properties is your own file: copy it for d", "--add-hosts=d")
	w.run("", "--replace-hosts=a=e")
	files := w.files()
	if got := files["cluster/hosts/e/keys.properties"]; got != (file{"key=word\n", secret}) {
		t.Errorf("the new host has %v", got)
	}
	if files["cluster/hosts/e/node.pem"] == files["cluster/hosts/a/node.pem"] {
		t.Error("the new host has the key of the lost one")
	}
}

func TestChangesDuringARestore(t *testing.T) {
	w := newWorkspace(t)
	const restore = "--restore=s3://bucket/prod"
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d", restore, "--drill")
	w.changesNothing("a restore is unfinished", "--replace-hosts=a=d")
	w.changesNothing("a restore is unfinished", "--replace-hosts=a")
	w.changesNothing("its own backups", "--store=s3://bucket/prod/")
	w.run("", "--replace-hosts=a=d", restore)
	w.has("cluster/"+restoreFile, "1=d ")
}
