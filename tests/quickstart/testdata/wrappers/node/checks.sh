# Runs after the commands of the page.
[[ $(ls node_modules/@moldau) == linux-x64 ]]
ls node_modules/moldau/LICENSE node_modules/@moldau/linux-x64/{LICENSE,THIRD-PARTY-LICENSES}
npx --offline moldau version
(npx --offline moldau no-such-command 2>&1 || echo "status $?") | grep 'status 2'
node --test checks.cjs

# A simulation that is never closed still fails the run for an incident that never occurred.
if node -e 'require("moldau").startSimulation().then((s) => s.inject("lost-ack"))' 2>/dev/null; then exit 1; fi

# The lock file works on other platforms, and the module names a missing binary.
npm ci --os darwin --cpu arm64
[[ $(ls node_modules/@moldau) == darwin-arm64 ]]
(node -e 'require("moldau").startBroker()' 2>&1 || true) | grep 'the package @moldau/linux-x64 is missing'
npm ci
