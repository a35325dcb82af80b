"""The command `tumult` of gdb. It replays a run up to a moment, and attaches to it or opens its core file."""

import atexit
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import gdb

FOLDER = Path(os.environ["TUMULT_DEBUG"])
REPLAYING = json.loads((FOLDER / "replaying.json").read_text())
# Parts of the paths of code that a user does not want to see first.
CRATES = "base|executables|interpose|journal|kernel|linux|marks|runner|runtime|scenario"
SIMULATOR = rf"(/crates/|/tumult-)({CRATES})(-[\d.]+)?/src/"
SYSTEM = r"/rustc/|/rust/deps/|/library/(std|core|alloc)/|sysdeps/|nptl/|/libc\.so|/ld-linux"
PACKAGES = r"/registry/src/"
# The `si_code` of the SIGSEGV by which the simulation answers `rdtsc`.
SI_KERNEL = 128
GDB_VERSION = int(re.match(r"\D*(\d+)", gdb.VERSION)[1])


def quietly(command):
    # Before version 12, gdb lacks this setting, and prints the frame after each change of the thread.
    prefix = "with suppress-cli-notifications on -- " if GDB_VERSION >= 12 else ""
    gdb.execute(prefix + command, to_string=True)


class Session:
    """The current replay."""

    def __init__(self):
        self.count, self.replay, self.folder, self.position, self.state = 0, None, None, None, {}
        # An address in the code of each copy of the executable.
        self.copies = []

    def go_to(self, moment, process):
        """Replays the run up to a moment. If that fails, the current replay stays."""
        self.count += 1
        folder = FOLDER / str(self.count)
        folder.mkdir()
        (folder / "request.json").write_text(json.dumps({**REPLAYING["request"], "at": moment, "process": process}))
        print("replaying the run")
        gdb.flush()
        variables = {**os.environ, **dict(REPLAYING["variables"]), "TUMULT_DEBUG": str(folder)}
        program, *arguments = REPLAYING["command"]
        # The keeper ends the replay if gdb is killed.
        keeper = ["--as-keeper", str(os.getpid())] if REPLAYING["has_keeper"] else []
        with open(folder / "output", "w") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            replay = subprocess.Popen([program, *keeper, *arguments], env=variables, start_new_session=True, **streams)
        try:
            stopped = wait_for_stop(replay, folder)
        except BaseException:
            kill(replay)
            raise
        self.forget()
        self.replay, self.folder, self.position, self.state = replay, folder, stopped["position"], stopped["state"]
        if "core" in self.state:
            executable, core = self.state["core"]
            load(executable)
            # Since version 16, a path with spaces needs quotes. Earlier versions take them for a part of the path.
            quietly(f'core-file "{core}"' if GDB_VERSION >= 16 else f"core-file {core}")
        else:
            self.attach(*self.state["waiting"])
            (folder / "attached").touch()
        self.show()

    def attach(self, process, thread):
        load(os.readlink(f"/proc/{process}/exe"))
        quietly(f"attach {process}")
        self.load_copies()
        for candidate in gdb.selected_inferior().threads():
            if candidate.ptid[1] == thread:
                candidate.switch()

    def load_copies(self):
        """Loads the symbols of new copies of the executable. Each process with its own statics runs in one."""
        inferior, executable = gdb.selected_inferior(), gdb.current_progspace().filename
        if not inferior.pid or "core" in self.state:
            return
        with open(executable, "rb") as file:
            entry = int.from_bytes(file.read(32)[24:], "little")
        mappings = [line.split(maxsplit=5) for line in Path(f"/proc/{inferior.pid}/maps").read_text().splitlines()]
        firsts = [fields[0] for fields in mappings if fields[5:] == [executable] and int(fields[2], 16) == 0]
        # The original has the lowest address.
        for start in [int(addresses.split("-")[0], 16) for addresses in firsts[1:]]:
            if start + entry not in self.copies:
                quietly(f'add-symbol-file "{executable}" -o {start:#x}')
                self.copies.append(start + entry)

    def show(self):
        for warning in self.position["warnings"]:
            print(f"note: {warning}")
        print(f"stopped at {self.position['text']}")
        if self.position["continues"]:
            gdb.execute("continue")
        if gdb.selected_thread():
            # A panic is best seen where it was raised, also in a dependency.
            select_frame([SIMULATOR, SYSTEM] + ([] if self.position["is_panic"] else [PACKAGES]))
            gdb.execute("frame")

    def forget(self):
        """Ends the current replay, and removes its symbols."""
        if gdb.selected_inferior().pid:
            quietly("core-file" if "core" in self.state else "kill")
        while self.copies:
            quietly(f"remove-symbol-file -a {self.copies.pop():#x}")
        if self.replay:
            kill(self.replay)
            shutil.rmtree(self.folder, ignore_errors=True)

    def close(self):
        if self.replay:
            kill(self.replay)
        shutil.rmtree(FOLDER, ignore_errors=True)


def wait_for_stop(replay, folder):
    answer = folder / "stopped.json"
    while not answer.exists() and replay.poll() is None:
        time.sleep(0.02)
    if not answer.exists():
        raise gdb.GdbError((folder / "output").read_text() + "failed to stop the run: see the output above")
    stopped = json.loads(answer.read_text())
    if "error" in stopped["state"]:
        raise gdb.GdbError(f"failed to {stopped['state']['error']}")
    return stopped


def kill(replay):
    """Kills the processes of a replay, which have their own group."""
    if replay.poll() is None:
        os.killpg(replay.pid, signal.SIGKILL)
        replay.wait()


def load(executable):
    if gdb.current_progspace().filename != executable:
        quietly(f'file "{executable}"')


def select_frame(skipped):
    """Selects the innermost frame whose source file and library match none of the patterns, if there is one."""
    frame = gdb.newest_frame()
    while frame:
        source = frame.find_sal().symtab
        library = gdb.solib_name(frame.pc()) or ""
        if source and not re.search("|".join(skipped), f"{source.fullname()} {library}"):
            return frame.select()
        frame = frame.older()


class Tumult(gdb.Command):
    """Moves through a simulated run by replaying it.

    tumult back [COUNT]           goes to an earlier action of the current process, such as a send or a write
    tumult goto MOMENT [PROCESS]  goes to an event number, to a time such as 1.25s, or to `failure`
    tumult events                 lists the events around the last stop"""

    def __init__(self, session):
        super().__init__("tumult", gdb.COMMAND_RUNNING)
        self.session = session

    def invoke(self, text, from_terminal):
        command, *arguments = gdb.string_to_argv(text) or [""]
        position = self.session.position
        if command == "goto" and len(arguments) in (1, 2):
            self.session.go_to(*(arguments + [None])[:2])
        elif command == "events" and position and not arguments:
            print("\n".join(position["events"]))
        elif command == "back" and position and re.fullmatch(r"([1-9]\d*)?", " ".join(arguments)):
            count, earlier = int(arguments[0]) if arguments else 1, position["earlier"]
            if count > len(earlier):
                raise gdb.GdbError(f"failed to go back: {len(earlier)} earlier actions are known; use `tumult goto`")
            self.session.go_to(str(earlier[count - 1]), position["process"] and position["process"][1])
        else:
            raise gdb.GdbError("expected `tumult back [COUNT]`, `tumult goto MOMENT [PROCESS]` or `tumult events`")


def use_printers_of_rust():
    """Lets gdb show the contents of collections and strings, as `rust-gdb` does."""
    if shutil.which("rustc"):
        root = subprocess.run(["rustc", "--print", "sysroot"], capture_output=True, text=True).stdout.strip()
        printers = f"{root}/lib/rustlib/etc"
        sys.path.append(printers)
        quietly(f"directory {printers}")
        quietly(f"add-auto-load-safe-path {printers}")


def main():
    session = Session()
    atexit.register(session.close)
    Tumult(session)
    gdb.events.stop.connect(lambda _: session.load_copies())
    use_printers_of_rust()
    for setting in ["confirm off", "pagination off", "print thread-events off", "print inferior-events off"]:
        quietly(f"set {setting}")
    # The simulation uses signals itself. SIGURG would make it single-step a thread that seems to be busy.
    for handling in ["all nostop noprint pass", "SIGABRT SIGBUS SIGFPE SIGILL stop print", "SIGURG nopass"]:
        quietly(f"handle {handling}")
    quietly("catch signal SIGSEGV")
    quietly(f'condition {gdb.convenience_variable("bpnum")} $_siginfo.si_code != {SI_KERNEL}')
    try:
        session.go_to(REPLAYING["request"]["at"], REPLAYING["request"]["process"])
    except (gdb.GdbError, gdb.error) as error:
        print(f"error: {error}", file=sys.stderr)
        gdb.execute("quit 1")
    print("`tumult back`, `tumult goto` and `tumult events` move through the run; see `help tumult`")


main()
