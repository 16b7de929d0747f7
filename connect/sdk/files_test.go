package sdk

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestFilesStayWithinTheList(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	err := errors.Join(
		os.MkdirAll("data/sub", 0o700), os.MkdirAll("data-private/sub", 0o700), os.Mkdir("other", 0o700),
		os.WriteFile("data/a", nil, 0o600), os.WriteFile("data-private/key", nil, 0o600),
		os.WriteFile("other/listed", nil, 0o600), os.WriteFile("other/unlisted", nil, 0o600),
		os.Symlink(dir+"/data/a", "data/absolute"), os.Symlink("../a", "data/sub/relative"),
		os.Symlink("data", "mount"),
		os.Symlink("../data-private/key", "data/out"), os.Symlink("../data-private/sub", "data/door"),
		os.Symlink("../data-private/new", "data/broken"),
	)
	if err != nil {
		t.Fatal(err)
	}
	files := LimitFiles("the.setting", []string{dir + "/mount/", "other/listed"})
	for _, name := range []string{"data/a", dir + "/mount/a", "data/absolute", "data/sub/relative", "./other/listed"} {
		if _, err := files.ReadFile(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range []string{"data/new", "data/new/*.csv"} {
		if _, err := files.Open(name); files.Check(name) != nil || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range []string{
		"data-private/key", "data-private/missing", "data/../data-private/key", "data/out", "data/door/new",
		"data/door/../key", "data/broken", "data/*/../../data-private/key", "other/unlisted", "other", "", "/",
	} {
		_, err := files.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
		if err == nil || !strings.Contains(err.Error(), "the.setting") {
			t.Errorf("%q is within reach: %v", name, err)
		}
	}
	if LimitFiles("the.setting", nil).Check("data/a") == nil || (Files{}).Check("data/out") != nil {
		t.Error("an empty list must allow no file, and the zero value all files")
	}
}
