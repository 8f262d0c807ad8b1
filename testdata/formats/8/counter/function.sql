create or replace function imroute.count_usage() returns trigger language plpgsql
set enable_seqscan = off set enable_bitmapscan = off as $$
declare
	sums record;
begin
	if tg_op <> 'INSERT' then
		for sums in select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages
			where ctid = (select tuple from (select ctid as tuple, * from imroute.usage as one where one.tenant between sums.tenant and sums.tenant order by one.tenant desc limit 1) as newest);
			if not found then
				update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages where tenant = sums.tenant;
			end if;
		end loop;
	end if;
	if tg_op <> 'DELETE' then
		for sums in select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from new_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes + sums.bytes, messages = messages + sums.messages
			where ctid = (select tuple from (select ctid as tuple, * from imroute.usage as one where one.tenant between sums.tenant and sums.tenant order by one.tenant desc limit 1) as newest);
			if not found then
				insert into imroute.usage as u (tenant, bytes, messages) values (sums.tenant, sums.bytes, sums.messages)
				on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
			end if;
		end loop;
	end if;
	return null;
end $$;
