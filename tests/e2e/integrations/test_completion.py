"""Tests the completion of vipctl in real zsh and fish shells. test_vipctl.py tests bash."""

import os
import pty
import shutil

from cluster import TOP, VIPCTL, run, wait_until

# Each typed line maps to its only possible completion. The last two complete file names.
LINES = {
    "vipctl hist": "vipctl history",
    "vipctl vip mo": "vipctl vip move",
    "vipctl vip add --nam": "vipctl vip add --name",
    "vipctl vip list --state=mo": "vipctl vip list --state=moving",
    "vipctl apply -f docum": "vipctl apply -f document.yaml",
    "vipctl apply --file=docum": "vipctl apply --file=document.yaml",
}


def prepare_shell_environment(folder):
    (folder / "document.yaml").touch()
    return {**os.environ, "PATH": f"{VIPCTL.parent}:{os.environ['PATH']}", "VIPD_SOCKET": "/nonexistent/socket", "HOME": str(folder),
            "ZDOTDIR": str(folder), "TERM": "dumb"}  # fmt: skip


def test_fish_completes_commands_options_and_files(tmp_path):
    env = prepare_shell_environment(tmp_path)
    for typed, line in LINES.items():
        said = run("fish", "-c", f"source {TOP}/src/cli/vipctl.fish; cd {tmp_path}; complete -C '{typed}'", env=env).stdout
        assert [offer.split("\t")[0] for offer in said.splitlines()] == [line.split()[-1]], typed
    said = run("fish", "-c", f"source {TOP}/src/cli/vipctl.fish; cd {tmp_path}; complete -C 'vipctl vip '", env=env).stdout.splitlines()
    assert "add\tAdd VIPs" in said and "document.yaml" not in said


def test_zsh_completes_commands_options_and_files(tmp_path):
    """The test binds Control-X to a function that writes the shell's command line to a file."""
    told = tmp_path / "told"
    shutil.copy(TOP / "src/cli/vipctl.zsh", tmp_path / "_vipctl")
    (tmp_path / ".zshrc").write_text(
        f"""fpath=({tmp_path} $fpath); autoload -U compinit; compinit -u -D; cd {tmp_path}
        tell() {{ print -r -- "$BUFFER" >{told}; BUFFER= }}
        zle -N tell; bindkey '^X' tell; bindkey '^I' expand-or-complete
        """
    )
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvpe("zsh", ["zsh", "-d", "-i"], prepare_shell_environment(tmp_path))
    try:
        for typed, line in LINES.items():
            os.write(terminal, f"{typed}\t\x18".encode())
            wait_until(lambda: told.exists() and told.read_text().endswith("\n"))
            assert told.read_text().strip() == line
            told.unlink()
    finally:
        os.close(terminal)  # Closing the terminal ends the shell.
        os.waitpid(pid, 0)
