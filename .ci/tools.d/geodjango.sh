# shellcheck shell=bash
# Runs those of GeoDjango's tests that use a database, without raster.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
# gdal-bin brings the GDAL and GEOS libraries that Django loads.
install_packages postgresql-15-postgis-3 gdal-bin
django=5.2.20
install_python "django==$django" 'psycopg[binary]==3.3.4'
source=$(unpack_python_source django "$django")
cat > without_raster.py << 'SETTINGS'
from django.contrib.gis.db.backends.postgis.features import DatabaseFeatures

# The tests' migrations create the extension postgis_raster unless this feature is off.
DatabaseFeatures.supports_raster = False
DATABASES = {
    alias: {"ENGINE": "django.contrib.gis.db.backends.postgis", "NAME": alias} for alias in ("default", "other")
}
SECRET_KEY = "tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False
TEST_RUNNER = "local_runner.Runner"
SETTINGS
cat > local_runner.py << 'RUNNER'
import re
from unittest import TestSuite

from django.test.runner import DiscoverRunner
from django.test.utils import iter_test_cases


class Runner(DiscoverRunner):
    """Leaves out the tests that name other hosts."""

    def load_tests_for_label(self, label: str, discover_kwargs: dict[str, str]) -> TestSuite:
        tests = iter_test_cases(super().load_tests_for_label(label, discover_kwargs))
        return TestSuite(test for test in tests if not re.search("external_crs|fetching_rasters|raster_lookup", test.id()))
RUNNER
read -ra tests <<< "${ONLY:-distapp geo3d geoadmin geoapp geogapp gis_migrations inspectapp layermap relatedapp test_spatialrefsys}"
PYTHONPATH=$PWD python "$source/tests/runtests.py" --settings without_raster --parallel 1 --noinput --verbosity 2 \
    "${tests[@]/#/gis_tests.}" > tests.log 2>&1 || [ $? -eq 1 ]
grep -E '^Ran [1-9]' tests.log || { tail -n 30 tests.log && false; }
sed -nE 's/^(FAIL|ERROR|UNEXPECTED SUCCESS): \w+ \(gis_tests\.([^)]*)\).*/\2/p' tests.log | expect_listed_failures
grep -E '^(Ran [1-9]|OK|FAILED)' tests.log | paste -sd ' '
