"""Tests the build scripts on hosts with unusual setups. These tests run neither a compiler nor a daemon."""

import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[3]


def test_copied_checkout_discards_its_old_build_directory(tmp_path):
    """A build directory records the path at which it was created, and cmake refuses to use it anywhere else."""
    (tmp_path / "build/release").mkdir(parents=True)
    (tmp_path / "build/release/CMakeCache.txt").write_text("CMAKE_HOME_DIRECTORY:INTERNAL=/elsewhere\n")
    functions = "/^is_of_here()/p; /^build_programs() {/,/^}/p"
    script = f"""
        top=$1; eval "$(sed -n '{functions}' "$2")"
        cmake() {{ echo "cmake $*"; }}; take() {{ echo "take $*"; }}
        build_programs; ls build
    """
    done = subprocess.run(["bash", "-c", script, "tour", tmp_path, TOP / "cluster-examples/tour.sh"], capture_output=True, text=True)
    said = done.stdout.splitlines()
    # The output of `ls` is empty, so the old build directory is gone.
    assert said[0] == "cmake --preset release" and said[2:] == ["take build/release"], done


def test_untested_libraft_version_needs_an_explicit_option(tmp_path):
    """The error for an untested version of libraft names the version and the option that accepts it anyway."""
    project = tmp_path / "CMakeLists.txt"
    project.write_text(
        "cmake_minimum_required(VERSION 4.4)\nproject(t NONE)\nfind_package(PkgConfig REQUIRED)\n"
        "pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft>=0.22.1)\n"
        f"include({TOP}/src/io/raft/libraft.cmake)\n"
    )
    for version, option, words in (
        ("0.22.1", "OFF", []),
        ("0.22.0", "ON", ["'0.22.0'", "0.22.1"]),
        ("0.23.0", "OFF", ["libraft 0.23.0 is not known to work", "VIPD_ANY_LIBRAFT"]),
        ("0.23.0", "ON", []),
    ):
        (tmp_path / "raft.pc").write_text(f"Name: raft\nDescription: raft\nVersion: {version}\nLibs:\nCflags:\n")
        done = subprocess.run(
            ["cmake", "-S", tmp_path, "-B", tmp_path / f"{version}-{option}", f"-DVIPD_ANY_LIBRAFT={option}"],
            env={"PATH": "/usr/local/bin:/usr/bin:/bin", "PKG_CONFIG_LIBDIR": str(tmp_path)}, capture_output=True, text=True)
        said = " ".join((done.stdout + done.stderr).split())
        assert (done.returncode == 0) == (not words) and all(word in said for word in words), done
