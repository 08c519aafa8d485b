"""The edits, deletions and restores with which an owner may hurt the data without any fault."""

from datetime import UTC, datetime
from types import SimpleNamespace

from cloudlet.operations.backup import put_back, volume_restore
from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import delete

from .disk import SERVICE, STACK, VOLUME
from .owner import Owner


class CarelessOwner(Owner):
    def restore_volume(self):
        """`restore VOLUMES=`, into the lab that runs."""
        if not self._backup:
            self.backup()
        home, files, *_ = self._backup
        volume = BackupVolume(name=VOLUME, stack=STACK, phone=home, owner="", mode="", size=1)
        backup, echo = (
            SimpleNamespace(volumes=[volume], day="that day", made=datetime.now(UTC)),
            self.computer.echo,
        )
        with self.lab.rules.replacing():
            volume_restore.replace_running(
                self.running_lab(), backup, files, "", "", echo, yes=True
            )

    def put_back(self):
        phones = self.lab.phones.values()
        if not (copies := [(name, it.name) for it in phones for name in it.volumes.aside]):
            raise OperationError("no phone has a set-aside copy")
        name, phone = self.lab.chance.choice(copies)
        with self.lab.rules.replacing():
            put_back.put_back(self.running_lab(), name, phone, self.computer.echo, yes=True)

    def delete_volume(self, *, regrets=False):
        """The owner removes the stack, deletes its volume, and adds the stack again."""
        if not self.is_settled:
            raise OperationError("the owner waits with that")
        if regrets and not self._backup:
            self.backup()
        self.has_stack = False
        try:
            self._remove_stack()
            delete.delete(self.running_lab(), VOLUME, "", self.computer.echo, yes=True)
            if regrets:
                self.restore_volume()
        finally:
            self.has_stack = True
        self.up()

    def delete_and_restore(self):
        self.delete_volume(regrets=True)

    def _remove_stack(self):
        """As in a lab with a second stack, whose volume keeps ``Volumes`` in the state."""
        self.is_settled = False
        self.assign_homes()
        self._remove_service()

    def write_newer_tag(self):
        if self.updates.pending:
            raise OperationError("the owner waits with that")
        self.versions.edit(written=self.versions.release(), locked=0)
        self.versions.commit()
        self.up()

    def revert_files(self):
        self.versions.revert()
        self.up()

    def lose_lock_file(self):
        self.versions.edit(locked=0, last=None)
        self.up()

    def lose_state(self):
        self.state.resources, self._knows_deployment = {}, False
        self.lab.rules.forgive_lost_writes()
        self.up()

    def rename_service(self):
        self.versions.edit(service=f"{SERVICE}{self.lab.new_name()}")
        self.up()

    def rename_volume(self):
        self.versions.try_renamed_volume()
