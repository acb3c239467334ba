# shellcheck shell=bash
# Gets packages from the machine's Debian repositories, for the suites that run other projects' programs.

# Installs those of the named packages that are missing.
install_packages() {
    local package missing=() sudo=()
    for package in "$@"; do
        [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2> /dev/null)" = installed ] \
            || missing+=("$package")
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    [ "$(id -u)" -eq 0 ] || sudo=(sudo -n)
    "${sudo[@]}" apt-get update -qq
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends "${missing[@]}"
}

# unpack_source FOLDER RELEASE PACKAGE VERSION [PATTERN...]
# Unpacks the upstream source of a package of Debian's RELEASE, or its files that match the patterns, unless
# FOLDER exists. Private source lists and indexes leave apt's configuration unchanged.
unpack_source() {
    local target=$1 debian=$2 package=$3 upstream=$4 apt=$1.apt file version
    [ ! -d "$target" ] || return 0
    rm -rf "$apt"
    mkdir -p "$apt"/{lists/partial,sources,unpacked}
    for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.{list,sources}; do
        grep -qsE '\sbookworm' "$file" || continue
        sed -E "/^deb-src/d; s/^deb\s/deb-src /; s/^Types:.*/Types: deb-src/; s/\sbookworm/ $debian/g" \
            "$file" >> "$apt/sources/${file##*/}"
    done
    local options=(-o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$apt/sources"
        -o "Dir::State::Lists=$apt/lists" -o "Dir::Cache=$apt")
    apt-get "${options[@]}" -qq update
    version=$(apt-cache "${options[@]}" showsrc "$package" \
        | sed -n "s/^Version: \(${upstream}[-+.].*\)/\1/p" | tail -n 1)
    if [ -z "$version" ]; then
        echo "apt has no source of $package $upstream; change the suite to a version that it has" >&2
        return 2
    fi
    (cd "$apt" && apt-get "${options[@]}" -qq source --download-only "$package=$version" > /dev/null)
    tar -xf "$apt"/*.orig.tar.*z* -C "$apt/unpacked" --strip-components 1 --wildcards "${@:5}"
    mv "$apt/unpacked" "$target"
    rm -rf "$apt"
}

# install_postgres VERSION: prints the folder of that PostgreSQL's programs. Debian 12 has only version 15, so the others come from
# conda-forge, unless $PG18_BIN names a folder. Under root, a server runs as the user postgres, so the folder is outside the checkout.
install_postgres() {
    local prefix=${TMPDIR:-/tmp}/sextant-postgres-$1-$UID
    if [ "$1" = 15 ]; then
        echo "${POSTGRES_BIN:-/usr/lib/postgresql/15/bin}"
    elif [[ $1 = 18 && -n ${PG18_BIN:-} ]]; then
        echo "$PG18_BIN"
    elif [[ -O $prefix && -x $prefix/bin/postgres ]] || {
        [ ! -e "$prefix" ] && micromamba create --quiet --yes --prefix "$prefix" --channel conda-forge "postgresql=$1" >&2
    }; then
        echo "$prefix/bin"
    else
        echo "SKIPPED: cannot install PostgreSQL $1 into $prefix with micromamba" >&2
        return 1
    fi
}
