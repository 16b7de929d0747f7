# Runs after the commands of the page.
.venv/bin/moldau version
if grep -q 'a stand-in' <(head -c 100 .venv/bin/moldau); then exit 1; fi
ls .venv/lib/*/site-packages/moldau-*.dist-info/licenses/{LICENSE,THIRD-PARTY-LICENSES}

.venv/bin/pip install pytest-xdist wheel
.venv/bin/pytest -n 2 checks.py

# The page's test finds the mistake.
sed 's/"enable.idempotence": True/"enable.idempotence": False/' test_incident.py >mistake.py
(.venv/bin/pytest mistake.py || true) | grep -F '1 duplicated (alice/1)'

# Pip finds the wheel of each platform, and its RECORD is right.
for platform in musllinux_1_1_x86_64 manylinux2014_aarch64 macosx_15_0_x86_64 macosx_15_0_arm64; do
	.venv/bin/pip download --no-index --find-links "$DIST" --only-binary :all: --platform $platform -d $platform moldau
	.venv/bin/wheel unpack -d $platform $platform/*"${platform##*_}".whl
	rm -r $platform
done
if .venv/bin/pip download --no-index --find-links "$DIST" --only-binary :all: --platform win_amd64 moldau; then exit 1; fi
